// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/reports/watchers_report.h"

#include <utility>
#include <vector>

#include "rpc/typed.h"
#include "server/members/survey.h"
#include "server/replica/errors.h"
#include "store/auth/auth_view.h"

namespace server {
namespace {

namespace console = datum::console;

// With kReportTextBytesMax, these keep the answer of a member below 2 MiB.
constexpr size_t kWatchersMax = 1000;
constexpr size_t kRangeBytesMax = 1024;

console::MemberWatchers WireWatchers(const store::WatcherList& list) {
  console::MemberWatchers member;
  member.set_count(static_cast<int64_t>(list.count));
  for (const auto& [watcher, sent_revision] : list.entries) {
    console::Watcher* const wire = member.add_watchers();
    const store::WatchClient client = watcher->stream->sink->client();
    wire->set_client(ValidText(client.address));
    wire->set_user(ValidText(client.user));
    wire->set_user_agent(ValidText(client.user_agent));
    wire->set_sent_revision(sent_revision);
    if (watcher->key.size() + watcher->range_end.size() > kRangeBytesMax) continue;
    wire->mutable_range()->set_key(watcher->key);
    wire->mutable_range()->set_range_end(watcher->range_end);
  }
  return member;
}

std::string Combine(const std::vector<Survey::Reply>& replies, const store::Access& access) {
  console::WatchersResponse response;
  for (const Survey::Reply& reply : replies) {
    console::MemberWatchers* const member = response.add_members();
    console::Source source = reply.Decode(member);
    *member->mutable_source() = std::move(source);
    for (console::Watcher& watcher : *member->mutable_watchers()) {
      // The ends of a range may be the names of keys that the caller must not know.
      const console::KeyRange& range = watcher.range();
      if (!access.CheckRead(range.key(), range.range_end()).ok()) watcher.clear_range();
    }
  }
  return response.SerializeAsString();
}

}  // namespace

WatchersReport::WatchersReport(const Survey::Parts& parts, const Gate* gate, store::WatchHub* hub,
                               ListListeners list_listeners, MethodRegistry* registry)
    : gate_(gate),
      hub_(hub),
      list_listeners_(std::move(list_listeners)),
      survey_(parts, "watchers report", "/datum.Peer/WatchersReport",
              [this](const std::string& question, const rpc::UnaryDone& done) {
                ListOwn(question, done);
              }) {
  registry->AddUnary(kWatchersMethod, rpc::TypedUnary<console::WatchersRequest>(
                                          std::bind_front(&WatchersReport::Serve, this)));
}

void WatchersReport::Serve(const rpc::Call& call, console::WatchersRequest request,
                           const rpc::UnaryDone& done) {
  request.DiscardUnknownFields();
  survey_.AskForReader(gate_, call, request.key(), "", request.SerializeAsString(), Combine, done);
}

void WatchersReport::ListOwn(const std::string& question, const rpc::UnaryDone& done) const {
  absl::StatusOr<console::WatchersRequest> request =
      rpc::Decode<console::WatchersRequest>(question);
  if (!request.ok()) return done(request.status(), "");
  const auto reply = [done](const console::MemberWatchers& all) {
    rpc::Reply(done, absl::OkStatus(), all);
  };
  const bool accepted =
      hub_->List(request->key(), kWatchersMax,
                 [this, key = request->key(), reply](const store::WatcherList& list) {
                   if (list_listeners_ == nullptr) return reply(WireWatchers(list));
                   list_listeners_(key, kWatchersMax, WireWatchers(list), reply);
                 });
  if (!accepted) done(ErrorStatus(WireError::kTooManyRequests), "");
}

}  // namespace server
