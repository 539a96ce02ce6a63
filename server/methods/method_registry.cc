// SPDX-License-Identifier: Apache-2.0

#include "server/methods/method_registry.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "glog/logging.h"
#include "rpc/typed.h"

namespace server {
namespace {

// The audit log reaches a nested field only through fields that it shows.
void CheckAuditedNames(const DeclaredMethod& method) {
  std::set<std::string> missing = method.audited_names;
  std::vector<const google::protobuf::Descriptor*> types = {method.descriptor->input_type()};
  for (size_t next = 0; next < types.size(); ++next) {
    for (int i = 0; i < types[next]->field_count(); ++i) {
      const google::protobuf::FieldDescriptor* const field = types[next]->field(i);
      if (!method.audited_names.contains(field->name())) continue;
      missing.erase(field->name());
      const auto* const nested = field->message_type();
      if (nested != nullptr && !std::ranges::contains(types, nested)) types.push_back(nested);
    }
  }
  CHECK(missing.empty()) << method.path << " has no field " << *missing.begin();
}

}  // namespace

void MethodRegistry::AddUnary(const Method& method, rpc::UnaryHandler handler) {
  handlers_.AddUnary(std::string(method.path), std::move(handler));
  Declare(method);
}

void MethodRegistry::AddStream(const Method& method, rpc::StreamOpener opener) {
  handlers_.AddStream(std::string(method.path), std::move(opener));
  Declare(method);
}

void MethodRegistry::AddService(std::initializer_list<Method> methods,
                                const std::function<void(rpc::Registry*)>& add) {
  add(&handlers_);
  for (const Method& method : methods) Declare(method);
  for (const std::string& path : handlers_.paths()) {
    CHECK(methods_.contains(path)) << path << " is not declared";
  }
}

void MethodRegistry::Declare(const Method& method) {
  CHECK(!wrapped_) << method.path << " is added too late";
  CHECK(Find(method.path) != nullptr) << method.path << " has no handler";
  DeclaredMethod& declared = methods_.emplace(method.path, DeclaredMethod{method}).first->second;
  declared.descriptor = rpc::DescriptorOf(std::string(method.path));
  CHECK(declared.descriptor != nullptr) << method.path << " is in no .proto file";
  declared.empty_request = google::protobuf::MessageFactory::generated_factory()->GetPrototype(
      declared.descriptor->input_type());
  if (method.keys->find != nullptr) {
    CHECK(&method.keys->empty_request() == declared.empty_request)
        << method.path << " declares the keys of another request";
  }
  declared.audited_names =
      absl::StrSplit(std::string(method.audited_fields), ' ', absl::SkipEmpty());
  CheckAuditedNames(declared);
  // The gateway refuses requests from web pages of other origins only under Datum's own prefix.
  const std::string_view prefix = method.path.starts_with("/datum.") ? kOwnPrefix : kEtcdPrefix;
  for (const std::string_view route : method.routes) {
    if (route.empty()) continue;
    CHECK(route.starts_with(prefix)) << route << " must begin with " << prefix;
    const bool is_new = routes_.emplace(route, &declared).second;
    CHECK(is_new) << "two methods for " << route;
  }
}

void MethodRegistry::Wrap(
    const std::function<Handler(const DeclaredMethod& method, Handler handler)>& wrap) {
  wrapped_ = true;
  handlers_.Wrap([&](const std::string& path, Handler handler) {
    return wrap(methods_.at(path), std::move(handler));
  });
}

}  // namespace server
