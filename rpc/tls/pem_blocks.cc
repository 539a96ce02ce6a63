// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/pem_blocks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace rpc {
namespace {

constexpr absl::string_view kBegin = "-----BEGIN ";
constexpr absl::string_view kEnd = "-----END ";
constexpr absl::string_view kDashes = "-----";
// The tag with which certificates, keys and revocation lists begin in DER.
constexpr char kDerSequence = 0x30;

// The text with line feeds, in one byte for each character of ASCII.
std::string Normalized(std::string_view bytes) {
  std::string text(bytes);
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) std::erase(text, '\0');
  return absl::StrReplaceAll(text, {{"\r\n", "\n"},
                                    {"\r", "\n"},
                                    {"\xef\xbb\xbf", ""},
                                    {"\xff\xfe", ""},
                                    {"\xfe\xff", ""},
                                    {"\xc2\xa0", " "}});
}

class BlockReader {
 public:
  void Read(absl::string_view line) {
    ++line_;
    // Where line ends were lost, one line has several parts.
    for (line = absl::StripAsciiWhitespace(line); !line.empty();
         line = absl::StripLeadingAsciiWhitespace(line)) {
      if (absl::ConsumePrefix(&line, kBegin)) {
        Begin(TakeLabel(&line));
      } else if (!is_open_) {
        return;
      } else if (absl::ConsumePrefix(&line, kEnd)) {
        End(TakeLabel(&line));
      } else {
        const absl::string_view content = line.substr(0, line.find(kDashes, 1));
        content_.append(content.data(), content.size());
        line.remove_prefix(content.size());
      }
    }
  }
  std::vector<PemBlock> Take() && { return std::move(blocks_); }

 private:
  static std::string TakeLabel(absl::string_view* line) {
    std::string label(line->substr(0, line->find(kDashes)));
    line->remove_prefix(std::min(line->size(), label.size() + kDashes.size()));
    return label;
  }
  void Begin(std::string label) {
    blocks_.push_back({.label = std::move(label), .line = line_, .defect = "has no END line"});
    content_.clear();
    is_open_ = true;
  }
  void End(const std::string& label) {
    is_open_ = false;
    PemBlock& block = blocks_.back();
    if (label != block.label) return;
    if (absl::StartsWith(label, "ENCRYPTED ") || absl::StrContains(content_, ",ENCRYPTED")) {
      block.defect = "is encrypted";
    } else {
      block.defect = absl::Base64Unescape(content_, &block.der) ? "" : "is not valid base64";
    }
  }

  std::vector<PemBlock> blocks_;
  size_t line_ = 0;
  bool is_open_ = false;
  std::string content_;
};

}  // namespace

std::vector<PemBlock> PemBlocksIn(std::string_view bytes) {
  const std::string text = Normalized(bytes);
  BlockReader reader;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) reader.Read(line);
  std::vector<PemBlock> blocks = std::move(reader).Take();
  if (blocks.empty() && bytes.starts_with(kDerSequence)) {
    blocks.push_back({.der = std::string(bytes)});
  }
  return blocks;
}

}  // namespace rpc
