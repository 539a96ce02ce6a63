// SPDX-License-Identifier: Apache-2.0
//
// Gives random bytes to the parsers of Nacos's HTTP requests. The first byte chooses one:
//
//   0   a form
//   1   "CONTENT-TYPE\nBODY" of multipart/form-data
//   2   a listen list
//
// The bytes are also encoded as a client would do it, and must then arrive unchanged.

#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/utf8.h"
#include "common/nacos/layout.h"
#include "glog/logging.h"
#include "server/features/nacos/forms.h"
#include "server/features/nacos/long_poll.h"

namespace nacos {
namespace {

// The text of an error goes into responses and logs.
void CheckStatus(const absl::Status& parsed) {
  CHECK(parsed.ok() || absl::IsInvalidArgument(parsed)) << parsed;
  CHECK_EQ(base::Printable(std::string(parsed.message())), parsed.message());
}

void CheckForm(const std::string& input) {
  server::Query parameters;
  CheckStatus(AddForm(input, &parameters));
  CHECK_LE(parameters.size(), kParametersMax);

  std::string form = "content=";
  for (const unsigned char byte : input)
    absl::StrAppend(&form, "%", absl::Hex(byte, absl::kZeroPad2));
  parameters.clear();
  CHECK(AddForm(form, &parameters).ok());
  CHECK((parameters == server::Query{{"content", input}}));
}

void CheckParts(const std::string& input) {
  const std::pair<std::string, std::string> split = absl::StrSplit(input, absl::MaxSplits('\n', 1));
  const auto& [first_line, rest] = split;
  server::Query parameters;
  CheckStatus(AddParts(rest, first_line, &parameters));
  CHECK_LE(parameters.size(), kParametersMax);

  // A client sends no line end in a file's name, and chooses a boundary that is not in the file.
  if (absl::StrContains(first_line, '\r') || absl::StrContains(rest, "--B")) return;
  const std::string name = absl::StrReplaceAll(first_line, {{"\\", "\\\\"}, {"\"", "\\\""}});
  const std::string body = absl::StrCat("--B\r\nContent-Disposition: form-data; filename=\"", name,
                                        "\"; name=\"file\"\r\n\r\n", rest, "\r\n--B--\r\n");
  parameters.clear();
  CHECK(AddParts(body, "multipart/form-data; boundary=B", &parameters).ok());
  CHECK((parameters == server::Query{{"file", rest}}));
}

void CheckListenList(const std::string& input) {
  const auto interests = InterestsIn(input);
  CheckStatus(interests.status());
  if (!interests.ok()) return;
  for (const Interest& interest : *interests) {
    // No name may lead to a companion, or to another configuration.
    CHECK_EQ(TopicOf(interest.key), interest.key);
    const ConfigId id = IdOf(interest);
    const auto again =
        InterestsIn(absl::StrCat(id.data_id, "\2", id.group, "\2", interest.md5, "\2", id.tenant));
    CHECK_EQ(again.value().size(), 1u);
    CHECK_EQ(again->front().key, interest.key);
    CHECK_EQ(again->front().omits_namespace, interest.omits_namespace);
  }
}

constexpr void (*kChecks[])(const std::string&) = {CheckForm, CheckParts, CheckListenList};

}  // namespace
}  // namespace nacos

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  using nacos::kChecks;
  if (size == 0) return 0;
  kChecks[bytes[0] % std::size(kChecks)]({reinterpret_cast<const char*>(bytes) + 1, size - 1});
  return 0;
}
