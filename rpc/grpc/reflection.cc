// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/reflection.h"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "proto/grpc/reflection.pb.h"
#include "rpc/grpc/message_reader.h"
#include "rpc/typed.h"

namespace rpc {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::DescriptorPool;
using google::protobuf::FieldDescriptor;
using google::protobuf::FileDescriptor;
using grpc::reflection::v1alpha::FileDescriptorResponse;
using grpc::reflection::v1alpha::ServerReflectionRequest;
using grpc::reflection::v1alpha::ServerReflectionResponse;

constexpr char kMethod[] = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
// A request of 20 bytes can have a response of 50 KB.
constexpr size_t kUnreadBytesMax = 4 << 20;
// Protobuf looks up each prefix of a name that ends at a dot, which takes quadratic time.
constexpr size_t kRequestBytesMax = 1024;

// Each file is encoded only once, because that takes far longer than a copy.
const std::string& Encoded(const FileDescriptor* file) {
  thread_local std::map<const FileDescriptor*, std::string> known;
  std::string& bytes = known[file];
  if (bytes.empty()) {
    google::protobuf::FileDescriptorProto encoded;
    file->CopyTo(&encoded);
    bytes = encoded.SerializeAsString();
  }
  return bytes;
}

void AddWithImports(const FileDescriptor* file, std::set<const FileDescriptor*>* added,
                    FileDescriptorResponse* response) {
  if (!added->insert(file).second) return;
  response->add_file_descriptor_proto(Encoded(file));
  for (int i = 0; i < file->dependency_count(); ++i) {
    AddWithImports(file->dependency(i), added, response);
  }
}

void AnswerFile(const FileDescriptor* file, ServerReflectionResponse* response) {
  if (file == nullptr) {
    response->mutable_error_response()->set_error_code(
        static_cast<int>(absl::StatusCode::kNotFound));
    response->mutable_error_response()->set_error_message("not found");
    return;
  }
  std::set<const FileDescriptor*> added;
  AddWithImports(file, &added, response->mutable_file_descriptor_response());
}

ServerReflectionResponse Answer(const Registry& registry, const ServerReflectionRequest& request) {
  const DescriptorPool* pool = DescriptorPool::generated_pool();
  ServerReflectionResponse response;
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  switch (request.message_request_case()) {
    case ServerReflectionRequest::kFileByFilename:
      AnswerFile(pool->FindFileByName(request.file_by_filename()), &response);
      break;
    case ServerReflectionRequest::kFileContainingSymbol:
      AnswerFile(pool->FindFileContainingSymbol(request.file_containing_symbol()), &response);
      break;
    case ServerReflectionRequest::kListServices:
      for (const std::string& service : registry.services()) {
        response.mutable_list_services_response()->add_service()->set_name(service);
      }
      break;
    case ServerReflectionRequest::kAllExtensionNumbersOfType: {
      const std::string& type = request.all_extension_numbers_of_type();
      if (pool->FindMessageTypeByName(type) == nullptr) {
        AnswerFile(nullptr, &response);
      } else {
        // Datum's messages are proto3 and have no extensions.
        response.mutable_all_extension_numbers_response()->set_base_type_name(type);
      }
      break;
    }
    default:
      AnswerFile(nullptr, &response);
  }
  return response;
}

class ReflectionStream final : public StreamHandler {
 public:
  ReflectionStream(const Registry* registry, std::shared_ptr<Stream> stream)
      : registry_(registry), stream_(std::move(stream)) {
    stream_->EndIfUnread();
  }

  void OnMessage(std::string message) override {
    if (message.size() > kRequestBytesMax) {
      return stream_->Finish(MessageTooLarge(message.size(), kRequestBytesMax));
    }
    const auto request = Decode<ServerReflectionRequest>(message);
    if (!request.ok()) return stream_->Finish(request.status());
    if (stream_->Write(Answer(*registry_, *request).SerializeAsString()) <= kUnreadBytesMax) return;
    stream_->Abort(absl::ResourceExhaustedError(
        absl::StrCat("datum: more than ", kUnreadBytesMax, " bytes of responses are unread")));
  }

  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }
  // A client that has read everything gets its whole time again.
  void OnDrained() override { stream_->EndIfUnread(); }

 private:
  const Registry* registry_;
  std::shared_ptr<Stream> stream_;
};

}  // namespace

void RegisterReflection(Registry* registry) {
  registry->AddStream(kMethod, [registry](std::shared_ptr<Stream> stream) {
    return std::make_unique<ReflectionStream>(registry, std::move(stream));
  });
}

}  // namespace rpc
