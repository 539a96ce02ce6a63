// SPDX-License-Identifier: Apache-2.0
//
// Writes the audit line of a random request. It must be one line of JSON, within its limit. The
// first byte of the input chooses the method.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/utf8.h"
#include "glog/logging.h"
#include "google/protobuf/message.h"
#include "nlohmann/json.hpp"
#include "proto/etcd/rpc.pb.h"
#include "rpc/typed.h"
#include "server/audit/audit_line.h"
#include "server/audit/request_summary.h"

namespace {

const google::protobuf::Descriptor* TypeOf(uint8_t choice) {
  const std::array deep = {
      etcdserverpb::TxnRequest::descriptor(), etcdserverpb::PutRequest::descriptor(),
      etcdserverpb::AuthUserAddRequest::descriptor(), etcdserverpb::WatchRequest::descriptor()};
  if (choice < deep.size()) return deep[choice];
  const google::protobuf::FileDescriptor* const file = deep[0]->file();
  const google::protobuf::ServiceDescriptor* const service =
      file->service(choice % file->service_count());
  return service->method(choice / file->service_count() % service->method_count())->input_type();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's name
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  // Protobuf writes its own messages about invalid texts.
  const google::protobuf::LogSilencer silence;
  if (size == 0) return 0;
  const std::string input(reinterpret_cast<const char*>(bytes) + 1, size - 1);
  const std::unique_ptr<google::protobuf::Message> request(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(TypeOf(bytes[0]))->New());
  // Names and errors can be any bytes.
  server::AuditLine line = {.user = input,
                            .certificate = input,
                            .client = "127.0.0.1:1",
                            .method = "/etcdserverpb.KV/Txn"};
  if (size % 2 == 0) line.status = absl::UnknownError(input);
  if (size % 3 == 0) line.status = absl::OkStatus();
  if (rpc::Parse(input, request.get())) {
    line.request = server::SummaryOf(*request);
    server::ConcernsPrefixes(*request, {"a/", "\xff"});
  }
  const std::string text = line.Text();
  CHECK_LE(text.size(), server::kAuditLineBytesMax);
  CHECK(nlohmann::json::accept(text)) << text;
  CHECK_EQ(base::Printable(text), text);
  return 0;
}
