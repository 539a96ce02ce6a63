// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/stored.h"

#include <utility>

#include "base/md5.h"
#include "base/utf8.h"

namespace nacos {

void Stored::Add(std::string_view suffix, std::string_view value, int64_t revision,
                 int64_t time_ms) {
  if (suffix == kMetaSuffix) {
    meta = Meta::Decode(value);
    meta_revision = revision;
    return;
  }
  Release release = {.revision = revision, .time_ms = time_ms};
  if (suffix.empty()) {
    release.content = base::AsUtf8(value);
  } else if (suffix == kBetaSuffix || suffix.starts_with(kTagSuffix)) {
    std::optional<Gray> gray = Gray::Decode(value);
    if (!gray) return;
    release.content = std::move(gray->content);
    release.ips = std::move(gray->ips);
  } else {
    return;
  }
  if (!release.content.empty()) release.md5 = base::Md5Hex(release.content);
  releases.emplace(suffix, std::move(release));
}

const Release* Stored::Find(std::string_view suffix) const {
  const auto found = releases.find(suffix);
  return found == releases.end() ? nullptr : &found->second;
}

const Release* Stored::For(const Audience& audience) const {
  const Release* const beta = Find(kBetaSuffix);
  if (beta != nullptr && IsInBeta(beta->ips, audience.address)) return beta;
  const Release* const tagged = audience.tag.empty() ? nullptr : Find(kTagSuffix + audience.tag);
  const Release* const release = tagged != nullptr ? tagged : Find("");
  return release == nullptr || release->md5.empty() ? nullptr : release;
}

void AddRelease(const Stored& stored, const Audience& audience, JsonObject* json) {
  const Release* const release = stored.For(audience);
  const bool is_formal = release == stored.Find("");
  const bool is_beta = release != nullptr && release == stored.Find(kBetaSuffix);
  json->Number("lastModified", release == nullptr ? 0 : release->time_ms).Flag("beta", is_beta);
  if (release == nullptr) return;
  json->Text("content", release->content).Text("md5", release->md5);
  json->Text("contentType", stored.meta.Type());
  json->Text("encryptedDataKey", is_formal ? stored.meta.encrypted_data_key : "");
  if (!is_formal && !is_beta) json->Text("tag", audience.tag);
}

}  // namespace nacos
