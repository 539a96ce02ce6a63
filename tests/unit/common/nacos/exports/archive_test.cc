// SPDX-License-Identifier: Apache-2.0
//
// tests/go/nacos/admin has the archives that libzip would not write.

#include "common/nacos/exports/archive.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "common/nacos/exports/zip_file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace nacos {
namespace {

using ::testing::HasSubstr;

// One line for each configuration, or the reason of the refusal.
std::string Described(const std::string& zip) {
  const auto configs = ReadArchive(zip, "dev");
  if (!configs.ok()) return absl::StrCat("refused: ", configs.status().message());
  std::string text;
  for (const ArchivedConfig& config : *configs) {
    absl::StrAppend(&text, config.id.Key(), " ", config.content, " ", config.meta.Encode(), "\n");
  }
  return text;
}

std::string DescribedFiles(const ZipFiles& files) { return Described(Zip(files).value()); }

std::string DescribedWithMetadata(const std::string& yaml) {
  return DescribedFiles({{".metadata.yml", yaml}, {"G/a", "1"}});
}

std::vector<ArchivedConfig> TwoConfigs() {
  return {{{"", "G", "app.v1.yml"}, "a: 配置\r\n", {.type = "json", .app_name = "shop"}},
          {{"", "H", "empty"}, "", {}}};
}

TEST(Archive, V2KeepsContentsAndMetadata) {
  EXPECT_EQ(Described(WriteArchive(TwoConfigs(), ArchiveForm::kV2).value()),
            "/nacos/config/dev/G/app.v1.yml a: 配置\r\n {\"type\":\"json\",\"appName\":\"shop\"}\n"
            "/nacos/config/dev/H/empty  \n");
}

TEST(Archive, OldFormHasApplicationsAndTakesTypesFromNames) {
  const std::string zip = WriteArchive(TwoConfigs(), ArchiveForm::kOld).value();
  EXPECT_EQ(Unzip(zip).value().at(".meta.yml"), "G.app.v1~yml.app=shop\r\n");
  EXPECT_THAT(Described(zip), HasSubstr(R"({"type":"yaml","appName":"shop"})"));
  EXPECT_EQ(DescribedFiles({{"G/a.xml", "1"}}), "/nacos/config/dev/G/a.xml 1 {\"type\":\"xml\"}\n");
}

TEST(Archive, OldFormMayHaveAByteOrderMarkOrInvalidBytes) {
  const auto application = [](const std::string& lines) {
    const std::string zip = Zip({{"G/a", "1"}, {".meta.yml", lines}}).value();
    return ReadArchive(zip, "dev").value().at(0).meta.app_name;
  };
  EXPECT_EQ(application("\ufeffG.a.app=shop\r\n"), "shop");
  EXPECT_EQ(application("G.a.app=s\xe1\x8fp"), "s\ufffd\ufffdp");
}

TEST(Archive, MayBeEmpty) {
  EXPECT_EQ(Described(WriteArchive({}, ArchiveForm::kV2).value()), "");
  EXPECT_EQ(Described(WriteArchive({}, ArchiveForm::kOld).value()), "");
}

TEST(Archive, KeepsAnyDescription) {
  for (const std::string& text :
       std::vector<std::string>{"null", "~", " a: \"b\" \\ #c ", "one\r\ntwo\t", "😀 配置",
                                "\u0085\u2028\ufeff\uffff", std::string("\0\x7f", 2)}) {
    const auto zip = WriteArchive({{{"", "G", "a"}, "1", {.description = text}}}, ArchiveForm::kV2);
    EXPECT_EQ(ReadArchive(zip.value(), "").value().at(0).meta.description, text);
  }
}

TEST(Archive, ReadsMetadataInNacosStyle) {
  EXPECT_EQ(DescribedWithMetadata("metadata:\r\n- appName: ''\r\n  dataId: a\r\n  desc: null\r\n"
                                  "  group: G\r\n  later: x\r\n  type: yaml\r\n"),
            "/nacos/config/dev/G/a 1 {\"type\":\"yaml\"}\n");
  EXPECT_THAT(DescribedWithMetadata("metadata:\n- {group: G, dataId: a, desc: !!binary YQFi}"),
              HasSubstr(R"("desc":"a\u0001b")"));
}

TEST(Archive, RefusesOtherMetadata) {
  const std::string entry = "metadata:\n- {group: G, dataId: a}\n";
  for (const auto& [yaml, reason] : std::vector<std::pair<std::string, std::string>>{
           {"", ":1: it must have only `metadata`"},
           {"metadata:\n- group: 'G", "not valid YAML"},
           {"metadata: " + std::string(100'000, '['), "it must have only"},
           {"metadata:\n- {group: &g G, dataId: *g}", ":2: it must have only"},
           {"metadata:\n- {group: G, dataId: a, group: H}", "a field is repeated"},
           {"metadata:\n- {group: G}", "'dataId' is missing"},
           {"metadata: []", "\"G/a\" is not listed"},
           {entry + "- {group: G, dataId: a}", ":3: G/a is listed twice"},
           {entry + "- {group: G, dataId: b}", "\"G/b\" is listed in .metadata.yml, but missing"},
           {entry + "---\nmetadata: []", "it must have only"}}) {
    EXPECT_THAT(DescribedWithMetadata(yaml), HasSubstr(reason)) << yaml.substr(0, 80);
  }
}

TEST(Archive, ReadsWhatMacOsAndWindowsPackAgain) {
  const std::string yaml = "metadata:\n- {group: G, dataId: a, type: json}";
  const std::string wanted = "/nacos/config/dev/G/a 1 {\"type\":\"json\"}\n";
  EXPECT_EQ(DescribedFiles({{"导出 2/.metadata.yml", yaml},
                            {"导出 2/G/a", "1"},
                            {"导出 2/.DS_Store", "\xff"},
                            {"__MACOSX/导出 2/G/._a", "\xff"}}),
            wanted);
  EXPECT_EQ(
      DescribedFiles({{".metadata.yml", "\ufeff" + yaml}, {"G\\a", "1"}, {"G\\Thumbs.db", "\xff"}}),
      wanted);
  EXPECT_EQ(DescribedFiles({{"./G/a", "1"}}), "/nacos/config/dev/G/a 1 \n");
}

TEST(Archive, KeepsAListedFileThatLooksLikeLitter) {
  const auto zip = WriteArchive({{{"", "G", "desktop.ini"}, "1", {}}}, ArchiveForm::kV2);
  EXPECT_EQ(Described(zip.value()), "/nacos/config/dev/G/desktop.ini 1 \n");
}

TEST(Archive, RefusesOddFiles) {
  for (const auto& [path, reason] : std::vector<std::pair<std::string, std::string>>{
           {"../a", "no plain relative path"},
           {"G\\..\\a", "no plain relative path"},
           {"/G/a", "no plain relative path"},
           {"G\\ok", "is in the archive twice"},
           {"a", "is not named GROUP/DATA_ID"},
           {"G/b/c", "is not named GROUP/DATA_ID"},
           {"G/a+meta", "has an illegal name"},
           {"G/\x1b[2J", R"("G/\x1b[2J" has an illegal name)"},
           {".meta.yml", "lines like NAME=VALUE"}}) {
    EXPECT_THAT(DescribedFiles({{"G/ok", "1"}, {path, "2"}}), HasSubstr(reason)) << path;
  }
  EXPECT_THAT(DescribedFiles({{"G/a", "\xc5\xe4"}}), HasSubstr("is not UTF-8"));
}

TEST(Archive, RefusesWhatIsBeyondTheLimits) {
  EXPECT_THAT(Described(std::string(kZipBytesMax + 1, 'x')), HasSubstr("more than 33554432 bytes"));
  EXPECT_THAT(Zip({{"G/a", std::string(kUnpackedBytesMax + 1, 'x')}}).status().ToString(),
              HasSubstr("more than 25165824 bytes"));
  ZipFiles many;
  for (size_t i = 0; i <= kArchivedConfigsMax; ++i) many[absl::StrCat("G/", i)] = "";
  EXPECT_THAT(DescribedFiles(many), HasSubstr("at most 20000 configurations"));
}

TEST(Archive, ReadsItsOwnExportOfRepetitiveContent) {
  const ZipFiles files = {{"G/a", std::string(4 << 20, 'x')}};
  EXPECT_TRUE(Unzip(Zip(files).value()).value() == files);
}

TEST(Archive, DamageIsRefusedOrHarmless) {
  const std::string zip = WriteArchive(TwoConfigs(), ArchiveForm::kV2).value();
  const std::string intact = Described(zip);
  base::Random random(33);
  int refusals = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string damaged = zip;
    for (uint64_t flips = random.Between(1, 3); flips > 0; --flips) {
      char& byte = damaged[random.Below(zip.size())];
      byte = static_cast<char>(byte ^ (1 << random.Below(8)));
    }
    const std::string read = Described(damaged);
    refusals += read.starts_with("refused: ") ? 1 : 0;
    ASSERT_TRUE(read == intact || read.starts_with("refused: ")) << round << ": " << read;
  }
  EXPECT_GT(refusals, 2500);
  for (size_t size = 0; size < zip.size(); ++size) {
    ASSERT_FALSE(ReadArchive(zip.substr(0, size), "").ok()) << size;
  }
}

TEST(Archive, AnImportKeepsWhatAnArchiveCannotHave) {
  const std::string present = R"({"type":"xml","desc":"old","encryptedDataKey":"k"})";
  EXPECT_EQ(MetaAfterImport({}, present, /*is_same_content=*/true), present);
  EXPECT_EQ(MetaAfterImport({.type = "text"}, present, /*is_same_content=*/false),
            R"({"desc":"old"})");
}

}  // namespace
}  // namespace nacos
