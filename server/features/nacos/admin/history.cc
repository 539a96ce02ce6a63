// SPDX-License-Identifier: Apache-2.0
//
// Nacos's history is the history of the content's key, and `nid` is the revision of a change. An
// entry has the content that a rollback needs: the new one for an insert, and else the old one.

#include <utility>

#include "absl/time/time.h"
#include "base/status.h"
#include "server/features/nacos/admin/handlers.h"

namespace nacos::admin {
namespace {

namespace config = datum::config;

constexpr size_t kChangesMax = 10'000;
constexpr int kPagesMax = 50;

// Newest first. `revision` 0 means now.
absl::StatusOr<std::vector<config::Change>> ChangesOf(const Client& client, const ConfigId& id,
                                                      int64_t revision, size_t count,
                                                      bool with_values) {
  config::HistoryRequest request;
  request.set_key(id.Key());
  request.set_with_values(with_values);
  if (revision != 0) request.mutable_at()->set_revision(revision);
  std::vector<config::Change> changes;
  for (int pages = 0; pages < kPagesMax && changes.size() < count; ++pages) {
    request.set_limit(static_cast<int32_t>(count - changes.size()));
    auto page = client.Ask<config::HistoryResponse>(kHistoryMethod, request);
    // The revision is in the future, or compacted.
    if (revision != 0 && absl::IsOutOfRange(page.status())) break;
    RETURN_IF_ERROR(page.status());
    for (config::Change& change : *page->mutable_changes()) changes.push_back(std::move(change));
    if (page->next().empty()) break;
    request.set_page(page->next());
  }
  return changes;
}

bool IsInsert(const config::Change& change) { return !change.deleted() && change.version() == 1; }

// The put whose content belongs to changes[index]. Null if it is not retained.
const config::Change* ContentOf(const std::vector<config::Change>& changes, size_t index) {
  const config::Change& change = changes[index];
  if (IsInsert(change)) return &change;
  if (index + 1 == changes.size() || changes[index + 1].deleted()) return nullptr;
  const config::Change& before = changes[index + 1];
  return change.deleted() || before.version() + 1 == change.version() ? &before : nullptr;
}

// Empty if it is not retained.
absl::StatusOr<Meta> MetaAt(const Client& client, const ConfigId& id, int64_t revision) {
  config::ReadRequest request;
  request.set_key(id.Key() + kMetaSuffix);
  request.mutable_at()->set_revision(revision);
  const auto read = client.Ask<config::ReadResponse>(kReadMethod, request);
  if (absl::IsOutOfRange(read.status())) return Meta();
  RETURN_IF_ERROR(read.status());
  return read->datums().empty() ? Meta() : Meta::Decode(read->datums(0).value());
}

JsonObject JsonOfChange(const config::Change& change, const ConfigId& id,
                        const HttpRequest& request) {
  const int64_t ms = change.written_at_ms();
  const std::string time =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3S%Ez", absl::FromUnixMillis(ms), absl::UTCTimeZone());
  JsonObject json = NamesOf(id, request);
  json.Text("id", std::to_string(change.mod_revision())).Number("lastId", -1);
  json.Text("opType", change.deleted() ? "D" : (IsInsert(change) ? "I" : "U"));
  json.Text("publishType", "formal").Text("srcUser", change.written_by()).Text("srcIp", "");
  json.Text("createdTime", time).Text("lastModifiedTime", time);
  json.Number("createTime", ms).Number("modifyTime", ms);
  return json;
}

// `revision` 0 means the newest change.
absl::StatusOr<HttpAnswer> ShowChange(const HttpRequest& request, int64_t revision) {
  ASSIGN_OR_RETURN(const ConfigId id, request.Config());
  ASSIGN_OR_RETURN(const auto changes,
                   ChangesOf(request.client(), id, revision, 2, /*with_values=*/true));
  const bool exists = !changes.empty() && (revision == 0 || changes[0].mod_revision() == revision);
  const config::Change* const content = exists ? ContentOf(changes, 0) : nullptr;
  if (content == nullptr) return Bare(request, "");
  const config::Change& change = changes[0];
  ASSIGN_OR_RETURN(const Meta meta, MetaAt(request.client(), id,
                                           change.mod_revision() - (IsInsert(change) ? 0 : 1)));
  JsonObject json = JsonOfChange(change, id, request);
  AddContent(content->value(), &json);
  json.Text("appName", meta.app_name).Text("encryptedDataKey", meta.encrypted_data_key);
  return Bare(request, json.Text("type", meta.Type()).Finish());
}

}  // namespace

absl::StatusOr<HttpAnswer> ListHistory(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ConfigId id, request.Config());
  ASSIGN_OR_RETURN(const Page page, Page::Of(request));
  ASSIGN_OR_RETURN(const auto changes,
                   ChangesOf(request.client(), id, 0, kChangesMax, /*with_values=*/false));
  std::vector<std::string> items;
  size_t total = 0;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (ContentOf(changes, i) == nullptr) continue;
    if (total++ < page.skip() || items.size() == page.size) continue;
    items.push_back(JsonOfChange(changes[i], id, request).Raw("content", "null").Finish());
  }
  return Bare(request, page.ToJson(total, items));
}

absl::StatusOr<HttpAnswer> ShowHistory(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const int64_t revision, PositiveNumber("nid", request["nid"]));
  return ShowChange(request, revision);
}

// Ignores the parameter `id`, because the names already identify the configuration.
absl::StatusOr<HttpAnswer> ShowPrevious(const HttpRequest& request) {
  return ShowChange(request, 0);
}

}  // namespace nacos::admin
