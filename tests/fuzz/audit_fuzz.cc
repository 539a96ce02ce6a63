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
#include "rpc/typed.h"
#include "server/audit/audit_line.h"
#include "server/audit/request_summary.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace {

const server::DeclaredMethod& MethodOf(uint8_t choice) {
  static const auto* const kMember = new server::GuardedMember;
  const auto& methods = kMember->registry.methods();
  const std::array deep = {"/etcdserverpb.KV/Txn", "/etcdserverpb.KV/Put",
                           "/etcdserverpb.Auth/UserAdd", "/etcdserverpb.Watch/Watch"};
  if (choice < deep.size()) return methods.at(deep[choice]);
  return std::next(methods.begin(), choice % methods.size())->second;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's name
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  // Protobuf writes its own messages about invalid texts.
  const google::protobuf::LogSilencer silence;
  if (size == 0) return 0;
  const std::string input(reinterpret_cast<const char*>(bytes) + 1, size - 1);
  const server::DeclaredMethod& method = MethodOf(bytes[0]);
  const std::unique_ptr<google::protobuf::Message> request(method.empty_request->New());
  // Names and errors can be any bytes.
  server::AuditLine line = {.user = input,
                            .certificate = input,
                            .client = "127.0.0.1:1",
                            .method = "/etcdserverpb.KV/Txn"};
  if (size % 2 == 0) line.status = absl::UnknownError(input);
  if (size % 3 == 0) line.status = absl::OkStatus();
  if (rpc::Parse(input, request.get())) {
    line.request = server::SummaryOf(*request, method.audited_names);
    const server::RequestKeys keys(*method.keys, *request);
    CHECK_EQ(keys.Touch(""), !keys.empty());
  }
  const std::string text = line.Text();
  CHECK_LE(text.size(), server::kAuditLineBytesMax);
  CHECK(nlohmann::json::accept(text)) << text;
  CHECK_EQ(base::Printable(text), text);
  return 0;
}
