// SPDX-License-Identifier: Apache-2.0

#include "server/parts/announcer.h"

#include <termios.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/utf8.h"
#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/log/logger.h"
#include "server/replica/ancestry_change.h"

namespace server {
namespace {

constexpr base::Duration kPublishPause = std::chrono::milliseconds(200);
constexpr base::Duration kVotePause = std::chrono::milliseconds(20);

// An exact count of a large store would delay the start.
std::string CountOfKeys(const store::KvMachine& machine) {
  constexpr uint64_t kCountedKeysMax = 100'000;
  etcdserverpb::RangeRequest all;
  all.set_key(std::string(1, '\0'));
  all.set_range_end(all.key());
  all.set_count_only(true);
  const uint64_t estimate = machine.keys_estimate();
  etcdserverpb::RangeResponse counted;
  if (estimate > kCountedKeysMax || !machine.Range(all, /*raft_term=*/0, &counted).ok())
    return absl::StrCat("about ", estimate);
  return absl::StrCat(counted.count());
}

// `docker run -t` and test harnesses make a terminal for the server alone, and parse each line. A
// person's terminal belongs to the session of a shell.
bool IsReadByPerson() { return isatty(STDERR_FILENO) == 1 && tcgetsid(STDERR_FILENO) != getpid(); }

}  // namespace

void Announcer::Start() {
  if (member_->config.IsStandby()) {
    calls_->authenticator.LearnRights();
    return ReportReady();
  }
  worker_.Start("publisher", [this] {
    if (!PublishAttributes()) return;
    // The state now contains everything that was committed before this boot.
    member_->upkeep.StateIsCurrent();
    calls_->authenticator.LearnRights();
    if (WaitUntilVoting()) ReportReady();
  });
}

bool Announcer::PublishAttributes() {
  etcdserverpb::InternalRaftRequest request;
  auto* attributes = request.mutable_cluster_member_attr_set();
  attributes->set_member_id(member_->storage->identity().member_id());
  attributes->mutable_member_attributes()->set_name(member_->config.name);
  for (const std::string& url : member_->config.advertise_client_urls) {
    attributes->mutable_member_attributes()->add_client_urls(url);
  }
  // Applying this command twice does no harm, so it is proposed again after a timeout.
  do {
    // The command fails until the applied membership contains this member.
    if (PublishAsServer(calls_->gate, request).ok()) return true;
  } while (!worker_.StopsWithin(kPublishPause));
  return false;
}

// A rolling restart stops the next member after the report. If this member did not vote yet, the
// cluster could then lose its quorum.
bool Announcer::WaitUntilVoting() {
  while (!CheckVoting(member_->node.status(), member_->state.membership()).ok() ||
         member_->node.status().is_behind || services_->format_raises_soon() ||
         !member_->start_tasks.Check().ok()) {
    if (worker_.StopsWithin(kVotePause)) return false;
  }
  return true;
}

void Announcer::ReportReady() {
  services_->ReportServing();
  const Config& config = member_->config;
  const store::KvMachine& machine = *member_->storage->machine;
  const bool is_new =
      member_->storage->promises->boots() <= 1 && machine.revision() == store::kEmptyStoreRevision;
  std::error_code ignored;
  const std::string path =
      std::filesystem::absolute(config.data_dir, ignored).lexically_normal().string();
  const std::string keys = CountOfKeys(machine);
  LOG(INFO) << (is_new ? "serving a new store" : "serving an existing store")
            << " data_dir=" << base::Quoted(path) << " keys=" << base::Quoted(keys);
  LOG(INFO) << "ready to serve client requests member=" << member_->config.name;
  // Scripts that were written for etcd wait for one of these two lines.
  LOG(INFO) << "serving client traffic urls="
            << absl::StrJoin(member_->config.listen_client_urls, ",");
  if (IsReadByPerson()) {
    std::string greetings;
    for (const auto& feature : *features_) greetings += feature->Greeting();
    SayOnStderr(absl::StrCat("\nMember ", base::Printable(config.name), " is ready.",
                             "\n  Store:    ", is_new ? "new" : "existing", ", in ",
                             base::Printable(path), "\n  Keys:     ", keys, "\n  Clients:  ",
                             absl::StrJoin(config.listen_client_urls, ", "), "\n", greetings));
  }
  if (ready_) ready_();
}

}  // namespace server
