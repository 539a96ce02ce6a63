// SPDX-License-Identifier: Apache-2.0
//
// Gives random bytes to the parsers of Nacos's files. The first byte chooses one:
//
//   0   an export file
//   1   the files of one, as "PATH\nCONTENT" with zero bytes between them. No CRC is in the way
//   2   JSON, as of metadata, gray releases and instances
//   3   the file .metadata.yml of an export
//
// What a parser accepts must be written and read again without a change.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/utf8.h"
#include "common/nacos/exports/archive.h"
#include "common/nacos/exports/metadata.h"
#include "common/nacos/exports/zip_file.h"
#include "common/nacos/instance.h"
#include "common/nacos/json.h"
#include "common/nacos/layout.h"
#include "glog/logging.h"

namespace nacos {
namespace {

std::pair<std::string, std::string> FirstLineAndRest(absl::string_view text) {
  return absl::StrSplit(text, absl::MaxSplits('\n', 1));
}

void CheckArchive(const std::string& zip) {
  const auto configs = ReadArchive(zip, "dev");
  if (!configs.ok()) return;
  const auto again = ReadArchive(WriteArchive(*configs, ArchiveForm::kV2).value(), "dev");
  CHECK(again.ok()) << again.status();
  CHECK_EQ(again->size(), configs->size());
  for (size_t i = 0; i < configs->size(); ++i) {
    const ArchivedConfig& config = (*configs)[i];
    // No name may lead into another namespace, or to a companion.
    CHECK_EQ(ConfigId::OfKey(config.id.Key()).value_or(ConfigId()).tenant, "dev");
    CHECK_EQ((*again)[i].id.Key(), config.id.Key());
    CHECK_EQ((*again)[i].content, config.content);
    CHECK_EQ((*again)[i].meta.Encode(), config.meta.Encode());
  }
}

void CheckFiles(const std::string& text) {
  ZipFiles files;
  for (const absl::string_view file : absl::StrSplit(text, '\0')) {
    files.insert(FirstLineAndRest(file));
  }
  if (const auto zip = Zip(files); zip.ok()) CheckArchive(*zip);
}

void CheckJson(const std::string& text) {
  CHECK(base::IsUtf8(Json::Parse(JsonText(text)).value().text));
  const std::string meta = Meta::Decode(text).Encode();
  CHECK_EQ(Meta::Decode(meta).Encode(), meta);
  if (const std::optional<Gray> gray = Gray::Decode(text)) {
    CHECK_EQ(Gray::Decode(gray->Encode()).value_or(Gray()).Encode(), gray->Encode());
  }
  const absl::StatusOr<Instance> instance = Instance::Of(Json::Parse(text).value_or(Json()));
  if (!instance.ok()) return;
  const ServiceId service = {"dev", "G", "orders"};
  const std::string key = instance->Key(service);
  CHECK_EQ(key.substr(0, key.rfind('/') + 1), service.Prefix());
  const std::string stored = instance->Encode(service);
  CHECK_EQ(Instance::Of(Json::Parse(stored).value()).value().Encode(service), stored);
}

void CheckMetadata(const std::string& yaml) {
  constexpr size_t kEntriesMax = 100;
  const absl::StatusOr<MetaByPath> read = ReadMetadata(yaml, kEntriesMax);
  if (!read.ok()) return;
  CHECK_LE(read->size(), kEntriesMax);
  const std::string written = WriteMetadata(*read);
  CHECK_EQ(WriteMetadata(ReadMetadata(written, kEntriesMax).value()), written);
}

void Run(uint8_t parser, const std::string& input) {
  switch (parser % 4) {
    case 0:
      return CheckArchive(input);
    case 1:
      return CheckFiles(input);
    case 2:
      return CheckJson(input);
    default:
      return CheckMetadata(input);
  }
}

}  // namespace
}  // namespace nacos

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  if (size > 0) nacos::Run(bytes[0], {reinterpret_cast<const char*>(bytes) + 1, size - 1});
  return 0;
}
