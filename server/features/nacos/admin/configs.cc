// SPDX-License-Identifier: Apache-2.0
//
// Lists, shows and deletes configurations.

#include <cstring>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "server/features/nacos/admin/handlers.h"

namespace nacos::admin {
namespace {

namespace config = datum::config;

constexpr size_t kFilterBytesMax = 1024;

// An empty pattern matches all. A match takes linear time.
class Pattern {
 public:
  Pattern(const std::string& text, bool has_wildcards) {
    if (text.empty()) return;
    parts_ = {text};
    if (has_wildcards) parts_ = absl::StrSplit(text, '*');
  }

  bool Matches(std::string_view text) const {
    if (parts_.size() < 2) return parts_.empty() || text == parts_[0];
    if (!text.starts_with(parts_.front())) return false;
    text.remove_prefix(parts_.front().size());
    for (size_t i = 1; i + 1 < parts_.size(); ++i) {
      const std::string& part = parts_[i];
      // Unlike find, memmem is never quadratic.
      const void* const found = memmem(text.data(), text.size(), part.data(), part.size());
      if (found == nullptr) return false;
      text.remove_prefix(static_cast<size_t>(static_cast<const char*>(found) - text.data()) +
                         part.size());
    }
    return text.ends_with(parts_.back());
  }

 private:
  // What is between the wildcards.
  std::vector<std::string> parts_;
};

std::set<std::string> WordsOf(const std::string& list) {
  return absl::StrSplit(list, ',', absl::SkipEmpty());
}

bool HasAnyOf(const std::set<std::string>& wanted, const std::string& list) {
  for (const absl::string_view word : absl::StrSplit(list, ',')) {
    if (wanted.contains(std::string(word))) return true;
  }
  return wanted.empty();
}

JsonObject JsonOf(const Entry& entry, const HttpRequest& request) {
  JsonObject json = NamesOf(entry.id, request);
  json.Text("id", std::to_string(NumberOf(entry.content.key())));
  json.Text("type", entry.meta.Type()).Text("appName", entry.meta.app_name);
  json.Text("desc", entry.meta.description).Text("configTags", entry.meta.tags);
  json.Text("encryptedDataKey", entry.meta.encrypted_data_key);
  json.Number("modifyTime", entry.content.written_at_ms());
  return json;
}

JsonObject JsonWithContent(const Entry& entry, const HttpRequest& request) {
  JsonObject json = JsonOf(entry, request);
  AddContent(entry.content.value(), &json);
  return json;
}

// The put that has created the key. Empty if the history does not have it any more.
config::Change FirstPut(const Client& client, const config::Change& content) {
  if (content.version() == 1) return content;
  config::ReadRequest request;
  request.set_key(content.key());
  request.set_keys_only(true);
  request.mutable_at()->set_revision(content.create_revision());
  const auto read = client.Ask<config::ReadResponse>(kReadMethod, request);
  return read.ok() && !read->datums().empty() ? read->datums(0) : config::Change();
}

}  // namespace

absl::StatusOr<Selection> SelectionOf(const HttpRequest& request, bool has_wildcards) {
  ASSIGN_OR_RETURN(const std::string tenant, LegalNamespace(request.Tenant()));
  const auto either = [&](const char* v1, const char* v3) {
    return request[request.Has(v1) ? v1 : v3];
  };
  const std::string group = either("group", "groupName");
  const std::string tags = request.List(request.Has("config_tags") ? "config_tags" : "configTags");
  const std::string types = request.List(request.Has("types") ? "types" : "type");
  const std::string detail = either("config_detail", "configDetail");
  const std::string& data_id = request["dataId"];
  const std::string& application = request["appName"];
  const size_t meta_bytes = tags.size() + types.size() + detail.size() + application.size();
  if (group.size() + data_id.size() + meta_bytes > kFilterBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("datum: the filters have more than ", kFilterBytesMax, " bytes"));
  }
  const bool is_one_group = CheckName("group", group, kGroupBytesMax).ok();
  return Selection{
      .keys =
          is_one_group ? Keys::Below(ConfigId{tenant, group, ""}.Key()) : Keys::OfNamespace(tenant),
      .matches =
          [group = Pattern(group, has_wildcards), data_id = Pattern(data_id, has_wildcards),
           content = Pattern(detail.empty() ? "" : "*" + detail + "*", /*has_wildcards=*/true),
           application, tags = WordsOf(tags), types = WordsOf(types)](const Entry& entry) {
            return group.Matches(entry.id.group) && data_id.Matches(entry.id.data_id) &&
                   (application.empty() || application == entry.meta.app_name) &&
                   HasAnyOf(tags, entry.meta.tags) && HasAnyOf(types, entry.meta.Type()) &&
                   content.Matches(entry.content.value());
          },
      .needs_values = meta_bytes > 0,
      .filters = absl::StrJoin(
          std::vector<std::string>{tenant, group, data_id, tags, types, detail, application,
                                   std::to_string(int{has_wildcards})},
          "&", [](std::string* all, const std::string& one) { *all += UrlEncoded(one); })};
}

absl::StatusOr<HttpAnswer> ShowConfig(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ConfigId id, request.Config());
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  const Keys keys = Keys::OfConfig(id.Key());
  if (!catalog.MayRead(keys)) return NoRight();
  ASSIGN_OR_RETURN(
      const Selected found,
      catalog.Select({.keys = keys, .needs_values = true, .bytes_max = Catalog::kBytesMax}));
  if (found.entries.empty()) return Bare(request, "");
  const Entry& entry = found.entries.front();
  const config::Change first = FirstPut(request.client(), entry.content);
  JsonObject json = JsonWithContent(entry, request);
  json.Number("createTime", first.written_at_ms()).Text("createUser", first.written_by());
  json.Text("createIp", "").Text("use", entry.meta.use).Text("effect", entry.meta.effect);
  return Bare(request, json.Text("schema", entry.meta.schema).Finish());
}

absl::StatusOr<HttpAnswer> ListConfigs(Bookmarks* bookmarks, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const Page page, Page::Of(request));
  ASSIGN_OR_RETURN(Selection selection, SelectionOf(request, request["search"] != "accurate"));
  selection.skip = page.skip();
  selection.take = page.size;
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  ASSIGN_OR_RETURN(const Selected found,
                   bookmarks->Select(request.client().backend(), &catalog, selection));
  std::vector<std::string> items;
  items.reserve(found.entries.size());
  for (const Entry& entry : found.entries)
    items.push_back(JsonWithContent(entry, request).Finish());
  return Bare(request, page.ToJson(found.matches, items));
}

absl::StatusOr<HttpAnswer> ListConfigNames(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const std::string tenant, LegalNamespace(request.Tenant()));
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  ASSIGN_OR_RETURN(const Selected found, catalog.Select({.keys = Keys::OfNamespace(tenant),
                                                         .needs_values = true,
                                                         .returns_content = false}));
  std::vector<std::string> items;
  items.reserve(found.entries.size());
  for (const Entry& entry : found.entries) {
    JsonObject json = JsonOf(entry, request);
    items.push_back(json.Number("lastModified", entry.content.written_at_ms()).Finish());
  }
  return Bare(request, JsonList(items));
}

absl::StatusOr<HttpAnswer> DeleteConfigs(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const std::set<int64_t> numbers, NumbersIn(request));
  if (numbers.empty()) return MissingParameter("ids");
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  config::ApplyRequest apply;
  std::map<int64_t, std::string> owners;
  RETURN_IF_ERROR(
      catalog.Scan(Keys::Below(kConfigPrefix), /*with_values=*/false, [&](config::Change& datum) {
        const std::string_view owner = ContentKeyOf(datum.key());
        const int64_t number = NumberOf(owner);
        if (!numbers.contains(number)) return absl::OkStatus();
        if (!catalog.MayRead(Keys::OfConfig(owner))) return NoRight();
        if (owners.emplace(number, owner).first->second != owner) {
          return absl::InvalidArgumentError(
              absl::StrCat("datum: two configurations have the id ", number, "; delete by name"));
        }
        config::Edit* const edit = apply.add_edits();
        edit->set_key(datum.key());
        edit->set_action(config::Edit::DELETE);
        edit->set_mod_revision(datum.mod_revision());
        return absl::OkStatus();
      }));
  // An id that was not found may name a configuration that this user cannot see.
  if (owners.size() < numbers.size() && !catalog.MayRead(Keys::Below(kConfigPrefix))) {
    return NoRight();
  }
  if (!apply.edits().empty()) {
    RETURN_IF_ERROR(request.client().Ask<config::ApplyResponse>(kApplyMethod, apply).status());
  }
  return Wrapped(request, "true");
}

}  // namespace nacos::admin
