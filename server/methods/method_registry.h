// SPDX-License-Identifier: Apache-2.0
//
// method_registry.h: the methods for clients. No handler gets in without its declaration.
//
// Threads: one while methods are added and wrapped. After that, any.
// Errors:  a declaration that does not fit its .proto file is a bug, and ends the process.

#pragma once

#include <cstddef>
#include <functional>
#include <initializer_list>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "google/protobuf/descriptor.h"
#include "rpc/handler.h"
#include "server/methods/method.h"

namespace server {

// A declaration, and what follows from it.
struct DeclaredMethod : Method {
  const google::protobuf::MethodDescriptor* descriptor = nullptr;
  const google::protobuf::Message* empty_request = nullptr;
  std::set<std::string> audited_names;
};

class MethodRegistry {
 public:
  using Handler = rpc::Registry::Method;

  MethodRegistry() = default;
  // A copy would point into the original.
  MethodRegistry(const MethodRegistry&) = delete;
  MethodRegistry& operator=(const MethodRegistry&) = delete;

  void AddUnary(const Method& method, rpc::UnaryHandler handler);
  void AddStream(const Method& method, rpc::StreamOpener opener);
  // For the services of rpc/, which know no declarations. `add` must add exactly these methods.
  void AddService(std::initializer_list<Method> methods,
                  const std::function<void(rpc::Registry*)>& add);

  // Replaces each handler by what `wrap` returns for it. No method may be added afterwards, because
  // it would miss this step. The declarations live as long as the registry.
  void Wrap(const std::function<Handler(const DeclaredMethod& method, Handler handler)>& wrap);

  // Null if there is no such method.
  const Handler* Find(std::string_view path) const { return handlers_.Find(path); }
  const rpc::Registry& handlers() const { return handlers_; }
  // By the path of the method, and by the path in the JSON gateway.
  const std::map<std::string_view, DeclaredMethod>& methods() const { return methods_; }
  const std::map<std::string_view, const DeclaredMethod*>& routes() const { return routes_; }

 private:
  void Declare(const Method& method);

  std::map<std::string_view, DeclaredMethod> methods_;
  std::map<std::string_view, const DeclaredMethod*> routes_;
  rpc::Registry handlers_;
  bool wrapped_ = false;
};

}  // namespace server
