// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/reports/health_report.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "base/status.h"
#include "rpc/typed.h"
#include "server/tls/tls_contexts.h"
#include "store/engine/engine.h"
#include "store/format/keys.h"
#include "store/kv_machine.h"

namespace server {
namespace {

namespace console = datum::console;

constexpr size_t kPrefixesMax = 10;
constexpr int kLeasesMax = 20;
constexpr int64_t kMsPerSecond = 1000;

// State::Leases would read all of them.
absl::Status AddFirstLeases(const store::Reader& state, console::HealthResponse* response) {
  const std::unique_ptr<store::Cursor> leases = state.NewCursor(store::Family::kLease, {});
  for (leases->Seek({}); leases->Valid() && response->leases_size() < kLeasesMax; leases->Next()) {
    if (leases->key().size() != store::kLeaseBytes) {
      return absl::DataLossError("a lease's key has a wrong length");
    }
    response->add_leases(store::DecodeLease(leases->key().data()));
  }
  return leases->status();
}

// The engine's estimate can be far off for a small prefix, so the keys of such a prefix are
// counted.
absl::Status AddPrefixes(const store::KeySpace& keys, std::vector<store::PrefixSize> sizes,
                         console::HealthResponse* response) {
  constexpr uint64_t kCountedKeysMax = 2000;
  for (store::PrefixSize& size : sizes) {
    store::PrefixSize counted{size.prefix};
    const auto count = [&counted](std::string_view key, const store::Datum& datum) {
      counted.bytes += key.size() + datum.value_bytes();
      return ++counted.keys <= kCountedKeysMax;
    };
    const std::string end = store::EndOfPrefix(size.prefix);
    RETURN_IF_ERROR(keys.Scan({size.prefix, end}, store::kNewest, count));
    if (counted.keys <= kCountedKeysMax) size = counted;
  }
  std::ranges::stable_sort(sizes, std::greater(), &store::PrefixSize::bytes);
  for (const store::PrefixSize& size : sizes) {
    console::PrefixSize* const prefix = response->add_prefixes();
    prefix->set_prefix(size.prefix);
    prefix->set_bytes(static_cast<int64_t>(size.bytes));
    prefix->set_keys(static_cast<int64_t>(size.keys));
  }
  return absl::OkStatus();
}

}  // namespace

HealthReport::HealthReport(const Survey::Parts& parts, const LocalMember* member,
                           const LoadHistory* load, const ScheduledBackups* backups,
                           MethodRegistry* registry)
    : parts_(parts),
      member_(member),
      load_(load),
      backups_(backups),
      survey_(parts, "health report", "/datum.Peer/HealthReport",
              [this](const std::string&, const rpc::UnaryDone& done) {
                rpc::Reply(done, absl::OkStatus(), OwnHealth());
              }) {
  registry->AddUnary(
      kHealthMethod, rpc::TypedUnary<console::HealthRequest>([this](const rpc::Call&,
                                                                    const console::HealthRequest&,
                                                                    rpc::UnaryDone done) {
        survey_.Ask("", [this](const auto& replies) { return Combine(replies); }, std::move(done));
      }));
}

console::MemberHealth HealthReport::OwnHealth() const {
  console::MemberHealth health;
  health.set_size_bytes(parts_.state->size_bytes());
  health.set_quota_bytes(static_cast<int64_t>(member_->quota.bytes_max()));
  if (backups_ != nullptr) {
    console::Backups* const backups = health.mutable_backups();
    backups->set_interval_ms(WholeMs(backups_->interval()));
    backups->set_last_success_at_ms(backups_->last_success() * kMsPerSecond);
    backups->set_failures(static_cast<int64_t>(backups_->failures()));
  }
  for (const TlsContexts::Expiry& expiry : member_->tls.Expiries(member_->config)) {
    console::Certificate* const certificate = health.add_certificates();
    certificate->set_flag(expiry.flag);
    certificate->set_expires_at_ms(expiry.unix_seconds * kMsPerSecond);
  }
  const std::vector<LoadSample> samples = load_->samples();
  const base::TimePoint now = parts_.clock->Now();
  for (const LoadSample& sample : samples) {
    console::LoadSample* const wire = health.add_samples();
    wire->set_ago_ms(WholeMs(now - sample.ended_at));
    wire->set_reads_per_second(sample.reads_per_second);
    wire->set_writes_per_second(sample.writes_per_second);
    wire->set_latency_p50_ms(sample.p50_ms);
    wire->set_latency_p99_ms(sample.p99_ms);
  }
  return health;
}

std::string HealthReport::Combine(const std::vector<Survey::Reply>& replies) const {
  console::HealthResponse response;
  for (const Survey::Reply& reply : replies) {
    console::MemberHealth* const member = response.add_members();
    console::Source source = reply.Decode(member);
    *member->mutable_source() = std::move(source);
    for (console::LoadSample& sample : *member->mutable_samples()) {
      sample.set_ago_ms(sample.ago_ms() + WholeMs(reply.age));
    }
  }
  AddState(&response);
  return response.SerializeAsString();
}

void HealthReport::AddState(console::HealthResponse* response) const {
  for (const etcdserverpb::AlarmMember& raised : parts_.state->alarms()) {
    console::Alarm* const alarm = response->add_alarms();
    alarm->set_member_id(raised.memberid());
    alarm->set_type(etcdserverpb::AlarmType_Name(raised.alarm()));
  }
  const store::KvMachine& machine = *member_->storage->machine;
  std::vector<store::PrefixSize> prefixes;
  if (!machine.lost()) prefixes = machine.LargestPrefixes(kPrefixesMax);
  response->set_lease_count(static_cast<int64_t>(member_->leases.count()));
  const absl::Status read =
      parts_.state->WithView([&](const std::shared_ptr<const store::View>& view) {
        RETURN_IF_ERROR(AddPrefixes(view->keys().WithoutValues(), prefixes, response));
        return AddFirstLeases(*view->reader, response);
      });
  // The rest of the report matters most when the state is damaged.
  if (!read.ok()) response->clear_leases();
}

}  // namespace server
