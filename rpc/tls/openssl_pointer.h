// SPDX-License-Identifier: Apache-2.0
//
// openssl_pointer.h: frees an object of OpenSSL at the end of its scope.
//
//   OpensslPointer<X509, X509_free> certificate(X509_new());

#pragma once

#include <memory>

namespace rpc {

template <typename Object, void (*Free)(Object*)>
struct OpensslFree {
  void operator()(Object* object) const { Free(object); }
};

template <typename Object, void (*Free)(Object*)>
using OpensslPointer = std::unique_ptr<Object, OpensslFree<Object, Free>>;

}  // namespace rpc
