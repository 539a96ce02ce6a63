// SPDX-License-Identifier: Apache-2.0

#include "server/members/survey.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "rpc/typed.h"
#include "server/members/survey.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// Room for the rounds of this member and of six others.
constexpr size_t kJobsMax = 8 * Survey::kAskingMax;

}  // namespace

// Each answer has its own element, so the last one to arrive can read all without a lock.
struct Survey::Round {
  std::vector<Reply> replies;
  std::vector<base::TimePoint> arrived_at;
  std::atomic<size_t> missing = 0;
  Combine combine;
  rpc::UnaryDone done;
};

datum::console::Source Survey::Reply::Decode(google::protobuf::MessageLite* message) const {
  using datum::console::Source;
  Source source;
  source.set_id(member.id);
  source.set_name(ValidText(member.name));
  if (!answer.ok() || !rpc::Parse(*answer, message)) {
    message->Clear();
    source.set_outcome(absl::IsUnimplemented(answer.status()) ? Source::TOO_OLD
                                                              : Source::UNREACHABLE);
  }
  return source;
}

Survey::Survey(Parts parts, const std::string& thread_name, std::string peer_method, Answer answer)
    : parts_(std::move(parts)),
      peer_method_(std::move(peer_method)),
      answer_(std::move(answer)),
      clients_(parts_.dialer),
      thread_(thread_name, /*threads=*/1, kJobsMax) {
  parts_.peer_registry->AddUnary(
      peer_method_, parts_.peers->ForMembers(
                        [this](const rpc::Call&, std::string question, const rpc::UnaryDone& done) {
                          AnswerHere(std::move(question), done);
                        }));
}

void Survey::Ask(const std::string& question, Combine combine, rpc::UnaryDone done) {
  if (asking_.fetch_add(1) >= kAskingMax) {
    asking_.fetch_sub(1);
    return done(ErrorStatus(WireError::kTooManyRequests), "");
  }
  const std::vector<Member> members = Members();
  const auto round = std::make_shared<Round>();
  for (const Member& member : members) round->replies.push_back({.member = member});
  round->arrived_at.resize(members.size());
  round->missing = members.size();
  round->combine = std::move(combine);
  round->done = std::move(done);

  for (size_t place = 0; place < members.size(); ++place) {
    const uint64_t id = members[place].id;
    const auto take = [this, round, place](absl::StatusOr<std::string> answer) {
      Take(round, place, std::move(answer));
    };
    if (id == parts_.self.id) {
      AnswerHere(question, [take](const absl::Status& status, rpc::Answer answer) {
        status.ok() ? take(std::string(std::move(answer))) : take(status);
      });
    } else if (parts_.peers->ConnectedSince(id)) {
      clients_.Call(parts_.peers->AddressOf(id), peer_method_, parts_.peers->MetadataFor(id),
                    question, kTimeout, take);
    } else {
      take(absl::UnavailableError("that member is not connected"));
    }
  }
}

// The book also knows members that the state lacks, because it is behind or lost.
std::vector<Member> Survey::Members() const {
  std::map<uint64_t, Member> known = parts_.state->membership().members;
  for (const auto& [id, place] : parts_.book->Peers()) {
    known.try_emplace(id, Member{.id = id, .name = place.name, .peer_urls = place.peer_urls});
  }
  // A member that was added has no name in the state until it has announced itself.
  known.try_emplace(parts_.self.id, parts_.self).first->second.name = parts_.self.name;

  std::vector<Member> members;
  members.reserve(known.size());
  for (auto& [id, member] : known) members.push_back(std::move(member));
  std::sort(members.begin(), members.end(), [](const Member& left, const Member& right) {
    return std::tie(left.name, left.id) < std::tie(right.name, right.id);
  });
  return members;
}

void Survey::AnswerHere(std::string question, const rpc::UnaryDone& done) {
  if (!thread_.Post([this, question = std::move(question), done] { answer_(question, done); })) {
    done(ErrorStatus(WireError::kTooManyRequests), "");
  }
}

void Survey::Take(const std::shared_ptr<Round>& round, size_t place,
                  absl::StatusOr<std::string> answer) {
  round->replies[place].answer = std::move(answer);
  round->arrived_at[place] = parts_.clock->Now();
  if (round->missing.fetch_sub(1) > 1) return;
  if (thread_.Post([this, round] { Finish(round.get()); })) return;
  asking_.fetch_sub(1);
  round->done(ErrorStatus(WireError::kTooManyRequests), "");
}

void Survey::Finish(Round* round) {
  const base::TimePoint now = parts_.clock->Now();
  for (size_t place = 0; place < round->replies.size(); ++place) {
    round->replies[place].age = now - round->arrived_at[place];
  }
  std::string response = round->combine(round->replies);
  asking_.fetch_sub(1);
  round->done(absl::OkStatus(), std::move(response));
}

void Survey::AskForReader(const Gate* gate, const rpc::Call& call, const std::string& key,
                          const std::string& range_end, const std::string& question,
                          const CombineFor& combine, const rpc::UnaryDone& done) {
  if (key.empty()) return done(ErrorStatus(WireError::kEmptyKey), "");
  // `call` is valid until `done` is called.
  gate->Read(call, /*serializable=*/true, [=, this, &call](const absl::Status& ready) {
    const absl::StatusOr<store::Caller> caller = ready.ok() ? gate->CallerOf(call) : ready;
    if (!caller.ok()) return done(caller.status(), "");
    const std::shared_ptr<const store::AuthView> rights = parts_.state->auth();
    const absl::Status allowed = rights->CheckRead(*caller, key, range_end);
    if (!allowed.ok()) return done(FromStore(allowed), "");
    Ask(question, [=](auto& all) { return combine(all, store::Access(*rights, *caller)); }, done);
  });
}

}  // namespace server
