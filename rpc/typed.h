// SPDX-License-Identifier: Apache-2.0
//
// typed.h: handlers that use protobuf messages instead of bytes.
//
// Errors: if the bytes are not a valid request message, the call ends with Internal, as in gRPC's
//         own servers, and the handler is not called.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/message_lite.h"
#include "rpc/handler.h"

namespace rpc {

// Protobuf does not encode or decode larger messages.
inline constexpr size_t kMessageBytesMax = std::numeric_limits<int32_t>::max();

// The nesting limit of messages. By default, validation accepts 128 nested Txns with two levels
// each, so this limit is far higher. But it is low enough for the stack of every thread: parsing,
// validation and destruction are recursive. The default limit of protobuf is 100.
inline constexpr int kNestingMax = 1000;

// `path` is "/package.Service/Method". Null if no .proto file of this program declares the method.
inline const google::protobuf::MethodDescriptor* DescriptorOf(const std::string& path) {
  return google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
      absl::StrReplaceAll(path.substr(1), {{"/", "."}}));
}

// Returns false if the bytes are not a valid message of this type.
inline bool Parse(const std::string& bytes, google::protobuf::MessageLite* message) {
  google::protobuf::io::CodedInputStream stream(reinterpret_cast<const uint8_t*>(bytes.data()),
                                                static_cast<int>(bytes.size()));
  stream.SetRecursionLimit(kNestingMax);
  return bytes.size() <= kMessageBytesMax && message->ParseFromCodedStream(&stream) &&
         stream.ConsumedEntireMessage();
}

// Errors: Internal if the bytes are not a valid `Message`.
template <typename Message>
absl::StatusOr<Message> Decode(const std::string& bytes) {
  Message message;
  if (Parse(bytes, &message)) return message;
  return absl::InternalError(absl::StrCat("the request is not a valid ", message.GetTypeName()));
}

// Ends a unary call with a message, or with ResourceExhausted and the text of grpc-go if the
// message is too large to be encoded.
template <typename Message>
void Reply(const UnaryDone& done, const absl::Status& status, const Message& message) {
  if (!status.ok()) return done(status, "");
  const size_t size = message.ByteSizeLong();
  if (size > kMessageBytesMax) {
    return done(
        absl::ResourceExhaustedError(absl::StrCat("grpc: trying to send message larger than max (",
                                                  size, " vs. ", kMessageBytesMax, ")")),
        "");
  }
  std::string bytes;
  if (!message.SerializeToString(&bytes)) {
    return done(absl::InternalError("the answer cannot be encoded"), "");
  }
  done(absl::OkStatus(), std::move(bytes));
}

// `handler` is called with (call, request message, done). `done` takes bytes, so a handler can pass
// an answer that is encoded already.
template <typename Request, typename Handler>
UnaryHandler TypedUnary(Handler handler) {
  return [handler = std::move(handler)](const Call& call, std::string bytes, UnaryDone done) {
    absl::StatusOr<Request> request = Decode<Request>(bytes);
    if (!request.ok()) return done(request.status(), "");
    handler(call, *std::move(request), std::move(done));
  };
}

// The same for a method of `service`, whose second parameter gives the type of the request.
template <typename Service, typename Request, typename Done>
UnaryHandler TypedUnary(const Service* service,
                        void (Service::*method)(const Call&, Request, Done) const) {
  return TypedUnary<std::decay_t<Request>>(std::bind_front(method, service));
}

// `handler` is called with (stream, request message).
template <typename Request, typename Handler>
ServerStreamHandler TypedServerStream(Handler handler) {
  return [handler = std::move(handler)](std::shared_ptr<Stream> stream, std::string bytes) {
    absl::StatusOr<Request> request = Decode<Request>(bytes);
    if (!request.ok()) return stream->Finish(request.status());
    handler(std::move(stream), *std::move(request));
  };
}

}  // namespace rpc
