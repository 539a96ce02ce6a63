// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/settings.h"

#include <unistd.h>

#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/status.h"
#include "base/text_file.h"

namespace server::aws {
namespace {

constexpr size_t kProfilesBytesMax = 1 << 20;

// Drops a comment, and the spaces and quotes around the rest.
std::string Bare(absl::string_view text) {
  for (const char* mark : {" #", " ;", "\t#", "\t;"}) text = text.substr(0, text.find(mark));
  text = absl::StripAsciiWhitespace(text);
  const bool is_quoted =
      text.size() >= 2 && text.front() == text.back() && (text[0] == '"' || text[0] == '\'');
  return std::string(is_quoted ? text.substr(1, text.size() - 2) : text);
}

void AddSection(const std::string& text, const std::string& name, Profile* profile) {
  bool is_inside = false;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line[0] == '[') {
      const std::string title = Bare(line.substr(1, line.find(']') - 1));
      is_inside = Bare(absl::StripPrefix(title, "profile ")) == name;
    } else if (is_inside) {
      const std::pair<absl::string_view, absl::string_view> parts =
          absl::StrSplit(line, absl::MaxSplits('=', 1));
      (*profile)[absl::AsciiStrToLower(Bare(parts.first))] = Bare(parts.second);
    }
  }
}

absl::StatusOr<std::string> ReadSharedFile(const char* variable, const std::string& name) {
  const std::string folder = Variable({"HOME"}) + "/.aws/";
  // A service often may not look into its home.
  if (Variable({variable}).empty() && access(folder.c_str(), F_OK) != 0) return "";
  auto text = base::ReadTextFile(Variable({variable}, folder + name), kProfilesBytesMax);
  if (absl::IsNotFound(text.status())) return "";
  return text;
}

}  // namespace

std::string Variable(std::initializer_list<const char*> names, const std::string& otherwise) {
  for (const char* name : names) {
    // A secret of Kubernetes often ends with a newline.
    const absl::string_view value =
        absl::StripAsciiWhitespace(absl::NullSafeStringView(std::getenv(name)));
    if (!value.empty()) return std::string(value);
  }
  return otherwise;
}

absl::StatusOr<Profile> ReadProfile() {
  const std::string name = Variable({"AWS_PROFILE"}, "default");
  ASSIGN_OR_RETURN(const auto config, ReadSharedFile("AWS_CONFIG_FILE", "config"));
  ASSIGN_OR_RETURN(const auto keys, ReadSharedFile("AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  Profile profile;
  AddSection(keys, name, &profile);
  // A token belongs to the key beside it.
  if (profile.contains("aws_access_key_id")) profile.try_emplace("aws_session_token");
  Profile weaker;
  AddSection(config, name, &weaker);
  profile.merge(weaker);
  if (!profile.empty() || name == "default") return profile;
  return absl::FailedPreconditionError("AWS_PROFILE: no file has the profile " + name);
}

std::string HostOf(const std::string& service, const std::string& region) {
  return absl::StrCat(service, ".", region, ".amazonaws.com",
                      region.starts_with("cn-") ? ".cn" : "");
}

}  // namespace server::aws
