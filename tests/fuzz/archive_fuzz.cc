// SPDX-License-Identifier: Apache-2.0
//
// Gives random bytes to the readers of an archive. The first byte chooses the reader. A fuzzer
// cannot guess hashes and MACs, so the readers also get the input with the right ones.

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/age/sealed.h"
#include "base/age/stream.h"
#include "base/sha256.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/entries.h"
#include "server/archive/layout/sealed.h"
#include "server/archive/layout/times.h"
#include "server/archive/objects/aws/answer.h"

namespace server::archive {
namespace {

constexpr age::Identity kIdentity = {{1, 2, 3}};

base::BytesSink Into(std::string* all) {
  return [all](std::string_view bytes) {
    all->append(bytes);
    return absl::OkStatus();
  };
}

absl::Status Feed(std::string_view bytes, size_t piece_bytes, age::Filter* filter) {
  for (size_t at = 0; at < bytes.size(); at += piece_bytes)
    RETURN_IF_ERROR(filter->Add(bytes.substr(at, piece_bytes)));
  return filter->Finish();
}

// Whatever comes out before the error must be a beginning of `plain`.
void ExpectRefused(std::string_view file, size_t piece_bytes, std::string_view plain) {
  std::string read;
  const absl::Status status = Feed(file, piece_bytes, age::Decrypt({kIdentity}, Into(&read)).get());
  CHECK(absl::IsDataLoss(status) || absl::IsUnauthenticated(status)) << status;
  CHECK(plain.starts_with(read));
}

void FuzzAge(uint8_t choice, std::string_view input) {
  const size_t piece_bytes = 1 + input.size() / (1 + choice);
  ExpectRefused(input, piece_bytes, "");
  CHECK(!age::Unseal({kIdentity}, input).ok());
  CHECK(absl::IsInvalidArgument(age::CountRecipients(input).status()) != age::IsSealed(input));

  std::string file;
  std::string read;
  const auto encrypt = age::Encrypt({age::RecipientOf(kIdentity)}, Into(&file));
  CHECK(Feed(input, piece_bytes, encrypt.get()).ok());
  CHECK(Feed(file, piece_bytes, age::Decrypt({kIdentity}, Into(&read)).get()).ok());
  CHECK(read == input);

  const size_t at = std::hash<std::string_view>()(input) % file.size();
  ExpectRefused(file.substr(0, at), piece_bytes, input);
  ExpectRefused(file + "x", piece_bytes, input);
  file[at] = static_cast<char>(file[at] ^ (1 << choice % 8));
  ExpectRefused(file, piece_bytes, input);
}

// The input is a sealed link of `header_bytes` without its hash, and a body.
void FuzzLogObject(uint8_t header_bytes, std::string_view input) {
  const std::string header(input.substr(0, header_bytes));
  base::Sha256 hash;
  hash.Add(header);
  const std::string object = header + hash.Finish() + std::string(input.substr(header.size()));
  std::string_view body = object;
  Link link;
  if (!Unseal("object", &body, &link).ok()) return;
  CHECK(object.ends_with(body));
  CHECK(!MomentText(link.end()).empty());
  const auto entries = DecodeEntries(link, body, {kIdentity});
  if (!entries.ok()) return;
  CHECK_EQ(entries->size(), link.entries());
  CHECK(entries->empty() || entries->back()->index.value() == link.end().index());

  // The encoder may drop the key of tokens from a command, but no time.
  std::string encoded;
  CHECK(EncodeEntries(link, *entries, {}, &encoded).ok());
  const auto again = DecodeEntries(link, encoded, {});
  CHECK(std::ranges::equal(*entries, again.value(), [](const auto& a, const auto& b) {
    return a->term == b->term && a->kind == b->kind && TimeOf(*a) == TimeOf(*b);
  }));
}

void FuzzS3Answer(uint8_t choice, std::string_view input) {
  const http_client::Response response = {.status = 200 + 2 * choice, .body = std::string(input)};
  const absl::Status status = aws::StatusOf(response, "SECRET");
  CHECK(response.ok() || !status.ok());
  // The text goes to logs and terminals.
  CHECK(!absl::StrContains(status.message(), "SECRET"));
  CHECK(std::ranges::all_of(status.message(), absl::ascii_isprint));

  pugi::xml_document document;
  const auto list = aws::ParseAnswer(response.body, "ListMultipartUploadsResult", &document);
  if (!list.ok()) return;
  for (const pugi::xml_node upload : list->children("Upload"))
    CHECK_GE(aws::UnixMsOf(upload.child_value("Initiated")).value_or(0), 0);
}

}  // namespace
}  // namespace server::archive

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  if (size < 2) return 0;
  // Protobuf would log each text that is not UTF-8.
  google::protobuf::SetLogHandler(nullptr);
  const std::string_view input(reinterpret_cast<const char*>(bytes) + 2, size - 2);
  if (bytes[0] == 'a') server::archive::FuzzAge(bytes[1], input);
  if (bytes[0] == 'l') server::archive::FuzzLogObject(bytes[1], input);
  if (bytes[0] == 's') server::archive::FuzzS3Answer(bytes[1], input);
  return 0;
}
