// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/client_versions.h"

#include <memory>
#include <optional>

#include "base/utf8.h"

namespace server {
namespace {

constexpr char kMetadata[] = "client-api-version";
constexpr size_t kNameBytesMax = 32;

}  // namespace

ClientVersions::ClientVersions() { versions_[0] = new Version("unknown"); }

ClientVersions::~ClientVersions() {
  for (const auto& version : versions_) delete version.load();
}

void ClientVersions::Count(const rpc::Call& call, Type type) {
  Find(call.Metadata(kMetadata).value_or("")).counts.Add(type);
}

ClientVersions::Version& ClientVersions::Find(std::string_view name) {
  Version& unknown = *versions_[0].load(std::memory_order_acquire);
  if (name.empty() || name.size() > kNameBytesMax) return unknown;
  for (std::atomic<Version*>& place : versions_) {
    Version* found = place.load(std::memory_order_acquire);
    if (found == nullptr) {
      // As in etcd, a name that is no text does not count as a version.
      if (base::Printable(name) != name) return unknown;
      auto added = std::make_unique<Version>(name);
      // If another thread takes the place first, `found` becomes its version.
      if (place.compare_exchange_strong(found, added.get())) return *added.release();
    }
    if (found->name == name) return *found;
  }
  return unknown;
}

void ClientVersions::WriteTo(MetricsPage* page) const {
  MetricsPage::Metric requests =
      page->Counter("etcd_server_client_requests_total",
                    "RPCs that clients have started, by the version that the client sends.");
  for (const auto& place : versions_) {
    const Version* const version = place.load(std::memory_order_acquire);
    if (version == nullptr) return;
    for (const Type type : {kUnary, kStream}) {
      const uint64_t total = version->counts.Total(type);
      if (total == 0) continue;
      requests.Add(static_cast<double>(total), {{"type", type == kUnary ? "unary" : "stream"},
                                                {"client_api_version", version->name}});
    }
  }
}

}  // namespace server
