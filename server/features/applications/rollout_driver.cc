// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/rollout_driver.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "server/features/applications/seats.h"

namespace server {
namespace {

using common::Verdicts;
using datum::applications::Application;
using datum::policy::Canary;
using std::chrono::milliseconds;

constexpr size_t kCanariesShown = 200;
// A canary reports only once a second, so a shorter timeout would fail healthy canaries.
constexpr int64_t kTimeoutMinMs = 5'000;
// A vacant seat waits this long for a new instance. A deployment would stop an old one next, and a
// value that ends its program should meet the restarted process, and spare the others.
constexpr base::Duration kTimeForNewcomer = std::chrono::seconds(10);
constexpr int64_t kWarmUpMs = 60'000;
constexpr char kMayMove[] = "applications may still be on their way to another member";

bool IsLabel(const std::string& stage) {
  return store::Stage::Of(stage).kind == store::Stage::kLabel;
}

// A name without a host would not lead to the instance's log.
std::string NameOf(const Canary& seat) {
  const bool has_host = seat.name().contains('@') || seat.client().empty();
  return has_host ? seat.name() : seat.name() + " at " + seat.client();
}

}  // namespace

struct RolloutDriver::Round {
  struct Sighting {
    const Application* listed = nullptr;
    const Application* failed = nullptr;
    const Application* stopped = nullptr;
  };

  const datum::policy::Rollout& rollout() const { return record.proposal().rollout(); }
  const store::Strategy& strategy() const { return rollout().strategy(); }
  bool has_step() const { return step.move_case() != Step::MOVE_NOT_SET; }
  int64_t TriedMs(const Application& one) const {
    return one.report().rollout() == record.proposal().id() ? one.report().tried_ms() : 0;
  }
  Sighting SightingOf(const Canary& seat) const {
    const auto found = sightings.lower_bound({seat.id(), seat.user()});
    const bool is_own = found != sightings.end() && found->first.first == seat.id() &&
                        (seat.user().empty() || found->first.second == seat.user());
    return is_own ? found->second : Sighting();
  }
  // 0 unless the application's process is in another rollout. In two of them, it could pass one
  // only thanks to the values of the other.
  int64_t OtherRolloutOf(const Application& one) const {
    const int64_t other = taken.RolloutOfProcess(one.report().id(), one.user());
    return other == record.proposal().id() ? 0 : other;
  }
  // Libraries before 0.5 cannot start with a trial. They send no `during`.
  bool CanRestart(const Canary& seat) const {
    return has_seats && seat.state() == Canary::NEEDS_RESTART &&
           SightingOf(seat).listed->report().has_during();
  }
  const Canary* Find(Canary::State state) const {
    const auto found = std::ranges::find(seats, state, &Canary::state);
    return found == seats.end() ? nullptr : &*found;
  }
  void Fail(const Canary& seat, const std::string& what, const Application* culprit = nullptr) {
    if (step.has_fail()) return;
    const bool keeps_values =
        seat.has_started() && culprit != nullptr && !culprit->report().stops();
    step.mutable_fail()->set_reason(
        NameOf(seat) + (keeps_values ? ", which keeps these values until its next restart," : "") +
        what);
    if (culprit != nullptr) *step.mutable_fail()->mutable_culprit() = *culprit;
  }

  const store::ProposalRecord& record;
  const store::Canaries& taken;
  const bool has_seats;
  // The applications that follow a changed key, by id and user.
  std::map<std::pair<uint64_t, std::string_view>, Sighting> sightings;
  // Those that read a changed key, those of them that could take a seat, and the connected
  // canaries.
  Audience::Applications audience, free, connected;
  // Applications that wait for their first keys, and could start with the trial.
  Audience::Applications starting;
  // With their present states.
  std::vector<Canary> seats;
  // How long three quarters of the seats of each kind have had a healthy canary.
  int64_t tried_ms = INT64_MAX;
  // A vacant seat of a kind that has more than a quarter of them.
  const Canary* vacancy = nullptr;
  // An application reads a neighbour of the new keys.
  bool is_online = false;
  bool is_truncated = false;
  bool lacks_member = false;
  Step step;
};

void RolloutDriver::ReadListing(const datum::applications::ListResponse& listing, Round* round) {
  std::set<uint64_t> silent(listing.removed_ids().begin(), listing.removed_ids().end());
  // A member that is silent in the first listing counts as a new fault: it may have just hung.
  if (!silent_members_) silent_members_ = silent;
  const auto note = [&](const Application& one, bool is_listed) {
    const auto& report = one.report();
    if (!audience_.IsFollower(one)) return;
    Round::Sighting& own = round->sightings[{report.id(), one.user()}];
    if (report.stops()) own.stopped = &one;
    if (report.rollout() == round->record.proposal().id() && !report.trial_failure().empty())
      own.failed = &one;
    // The member that an application has left may still list its older report.
    if (is_listed && (own.listed == nullptr || round->TriedMs(one) > round->TriedMs(*own.listed)))
      own.listed = &one;
  };
  for (const auto& member : listing.members()) {
    if (member.outcome() != datum::applications::MemberApplications::ANSWERED) {
      silent.insert(member.id());
      round->lacks_member = true;
    }
    round->is_truncated |= member.left_out() > 0;
    for (const Application& one : member.departed()) note(one, false);
    for (const Application& one : member.applications()) note(one, true);
  }
  // A truncated listing may lack a canary, which must not count as dead.
  if (!std::ranges::includes(*silent_members_, silent) || round->is_truncated) NoteFault();
  silent_members_ = std::move(silent);
  for (const auto& [id, own] : round->sightings) {
    if (own.listed == nullptr || own.stopped != nullptr) continue;
    const Application& one = *own.listed;
    const auto& report = one.report();
    const bool is_free =
        round->taken.RolloutOf(report.id(), one.user()) == 0 && round->OtherRolloutOf(one) == 0;
    if (report.starts() && report.rollout() == 0 && is_free) {
      round->starting.push_back(&one);
      continue;
    }
    round->is_online |= neighbours_.IsReader(one);
    // An application that lacks its first keys has nothing to lose, and nothing to return to.
    const bool lacks_keys =
        !report.had_keys() && report.accepted_revision() == 0 && report.refused_revision() != 0;
    if (lacks_keys || !audience_.IsReader(one)) continue;
    round->audience.push_back(&one);
    if (is_free && report.tries()) round->free.push_back(&one);
  }
}

void RolloutDriver::CheckCanaries(Round* round) {
  const milliseconds timeout(
      std::max(store::OrOneMinute(round->strategy().timeout_ms()), kTimeoutMinMs));
  const bool has_settled = now_ >= fault_at_ + Verdicts::kTimeToReturn;
  round->seats.assign(round->record.canaries().begin(), round->record.canaries().end());
  auto earlier = std::exchange(liveness_, {});
  for (Canary& seat : round->seats) {
    Liveness& liveness = liveness_[seat.id()] =
        earlier.try_emplace(seat.id(), Liveness{now_, now_, now_}).first->second;
    const auto [listed, failed, stopped] = round->SightingOf(seat);
    if (stopped != nullptr && !seat.has_before())
      *seat.mutable_before() = stopped->report().before();
    if (seat.state() == Canary::STOPPED) continue;
    if (failed != nullptr) {
      round->Fail(seat, " has refused it, or is unhealthy", failed);
    } else if (stopped != nullptr) {
      if (seat.has_started() && stopped->report().starts())
        round->Fail(seat, " has ended while it started with these values", stopped);
      seat.set_state(Canary::STOPPED);
      if (!round->step.has_fail()) round->step.mutable_stopped()->add_all()->set_id(seat.id());
    } else if (listed == nullptr) {
      seat.set_state(Canary::MISSING);
      if (has_settled && now_ >= liveness.listed_at + Verdicts::kTimeToMove)
        round->Fail(seat, " has died, or has lost its connection");
    } else {
      const auto& report = listed->report();
      liveness.listed_at = now_;
      // A young successor may be warming up, so only the troubles of the canary before it are old.
      const bool is_warming = seat.has_before() &&
                              listed->connected_ms() < report.tried_ms() + kWarmUpMs &&
                              seat.before().failing().empty() && !report.before().failing().empty();
      const int64_t tried_ms = is_warming || report.starts() ? 0 : round->TriedMs(*listed);
      if (std::exchange(liveness.tried_ms, tried_ms) != tried_ms) liveness.heard_at = now_;
      if (has_settled && now_ >= liveness.heard_at + timeout)
        round->Fail(seat,
                    absl::StrCat(" has given no sign of health for ", timeout.count() / 1000, " s"),
                    listed);
      seat.set_client(listed->client());
      round->connected.push_back(listed);
      if (liveness.tried_ms == 0) continue;
      if (report.before().requests() >= seat.before().requests() && report.has_before())
        *seat.mutable_before() = report.before();
      const auto& [before, during] = std::tie(seat.before(), report.during());
      if (FailsMoreRequests(before, during))
        round->Fail(seat,
                    absl::StrCat(" has failed ", during.failed_requests(), " of ",
                                 during.requests(), " requests, and ", before.failed_requests(),
                                 " of ", before.requests(), " before"),
                    listed);
      seat.set_state(report.needs_restart().empty() ? Canary::HEALTHY : Canary::NEEDS_RESTART);
    }
  }
}

// The change may be why a canary has stopped, and it may harm only one program or one zone. So each
// kind of seats has its own bound, and gives its own evidence.
void RolloutDriver::CheckSeats(Round* round) const {
  std::map<std::tuple<uint32_t, std::string_view, int>, std::vector<const Canary*>> kinds;
  for (const Canary& seat : round->seats) {
    const int label = IsLabel(round->strategy().stages(seat.stage())) ? seat.stage() : -1;
    kinds[{seat.kind(), ProgramOf(seat.name()), label}].push_back(&seat);
  }
  for (const auto& [kind, seats] : kinds) {
    const auto is_vacant = [](const Canary* seat) { return seat->state() == Canary::STOPPED; };
    const bool has_half = 2 * std::ranges::count_if(seats, is_vacant) <= std::ssize(seats);
    int64_t handovers = 0;
    for (const Canary* seat : seats) handovers += seat->handovers();
    std::vector<std::pair<int64_t, const Canary*>> tried;
    for (const Canary* seat : seats) {
      if ((is_vacant(seat) || seat->awaits_start()) &&
          ++handovers > kHandoversMax * std::ssize(seats))
        round->Fail(*seat,
                    absl::StrCat(is_vacant(seat) ? " has stopped" : " needs a restart",
                                 ", and the stage has replaced too many canaries of its program"));
      const Liveness& liveness = liveness_.at(seat->id());
      // If nobody has taken the seat by now, the fleet has shrunk.
      const bool is_spare =
          round->has_seats && has_half && now_ >= liveness.listed_at + Verdicts::kTimeToReturn;
      if (!is_vacant(seat) || !is_spare)
        tried.emplace_back(is_vacant(seat) ? -1 : liveness.tried_ms, seat);
    }
    std::ranges::sort(tried);
    const auto [tried_ms, seat] = tried[tried.size() / 4];
    round->tried_ms = std::min(round->tried_ms, tried_ms);
    if (is_vacant(seat)) round->vacancy = seat;
  }
}

RolloutDriver::Wait RolloutDriver::Choose(Round* round) const {
  // The size of a stage depends on the whole fleet.
  if (now_ < fault_at_ + Verdicts::kTimeToMove) return {"applications", kMayMove};
  const std::string& text = round->strategy().stages(round->rollout().stage());
  const store::Stage stage = store::Stage::Of(text);
  const bool is_label = stage.kind == store::Stage::kLabel;
  const auto is_outside = [&](const Application* one) {
    return is_label && !std::ranges::contains(one->report().labels(), text);
  };
  const std::string who = is_label ? "no application with the label " + text : "no application";
  Wait lack = {"applications",
               who + " reads the changed keys. If none will, promote or abort the rollout"};
  for (const Application* one : round->audience) {
    if (const int64_t other = round->OtherRolloutOf(*one)) {
      lack = {"rollout", absl::StrCat("its applications take part in rollout ", other,
                                      ". To replace that one, abort it")};
      // A rollout that has canaries skips this process, so two rollouts never wait for each other.
      if (round->seats.empty()) return lack;
    } else if (!is_outside(one) && !one->report().tries()) {
      lack.second = who +
                    " can try a change. They have older libraries or no good values yet, or are "
                    "still starting";
    }
  }
  std::erase_if(round->free, is_outside);
  const int64_t own =
      is_label ? std::ssize(round->connected) - std::ranges::count_if(round->connected, is_outside)
               : std::ssize(round->seats);
  const int64_t all = own + std::ssize(round->free);
  const bool is_unread = round->audience.empty() && (is_in_new_folders_ || round->is_online);
  if (all == 0 && !is_unread) return lack;
  // A reader may be between two members.
  if (all == 0 && now_ < Verdicts::kTimeToMove)
    return {"applications", "the keys are new, and need no canary unless a reader turns up"};
  const int64_t size = is_label                             ? all
                       : stage.kind == store::Stage::kCount ? stage.number
                                                            : (all * stage.number + 99) / 100;
  const auto chosen = FirstWithTheirProcesses(audience_.Order(round->free, round->connected),
                                              std::max<int64_t>(size - own, 0), round->connected);
  if (round->taken.size() + chosen.size() > store::kCanariesMax)
    return {"rollout",
            absl::StrCat("all rollouts together can have ", store::kCanariesMax, " canaries")};
  Step::Canaries& seats = *round->step.mutable_choose();
  for (const Application* one : chosen)
    *seats.add_all() = SeatOf(*one, round->strategy(), round->rollout().stage(), round->has_seats);
  return {};
}

void RolloutDriver::Reseat(Round* round) const {
  // The oldest come first, because Kubernetes stops its youngest pods first.
  std::ranges::stable_sort(round->free, std::greater(), &Application::connected_ms);
  const auto change = [&](const Canary& seat, Canary next) {
    round->step.mutable_reseat()->add_changed_ids(seat.id());
    *round->step.mutable_reseat()->add_all() = std::move(next);
  };
  // The seats are sorted by state. So a restarted canary gets its own seat, which is vacant.
  for (const Canary& seat : round->seats) {
    const Liveness& liveness = liveness_.at(seat.id());
    const auto may_take = [&](const Application* one) {
      return FitsSeat(one->report(), seat, round->strategy()) &&
             (AwaitsStart(seat) || milliseconds(one->connected_ms()) < now_ - liveness.seated_at ||
              now_ >= liveness.listed_at + kTimeForNewcomer);
    };
    const bool is_open = seat.state() == Canary::STOPPED || seat.awaits_start();
    Audience::Applications& others = AwaitsStart(seat) ? round->starting : round->free;
    if (const auto next = is_open ? std::ranges::find_if(others, may_take) : others.end();
        next != others.end()) {
      Canary taken = SeatOf(**next, round->strategy(), seat.stage());
      taken.set_handovers(seat.handovers() + 1);
      taken.set_has_started(AwaitsStart(seat));
      *taken.mutable_before() = seat.before();
      change(seat, std::move(taken));
      others.erase(next);
    } else if (seat.awaits_start() ? seat.state() == Canary::HEALTHY : round->CanRestart(seat)) {
      Canary same = seat;
      same.clear_state();
      same.set_awaits_start(!seat.awaits_start());
      change(seat, std::move(same));
    }
  }
}

// Adds a seat for each program and each key that the stages have missed.
void RolloutDriver::Grow(Round* round) const {
  // An application that fits a vacant seat must come by a handover, which counts.
  for (const Canary& seat : round->seats) {
    if (seat.state() != Canary::STOPPED) continue;
    std::erase_if(round->free,
                  [&](auto* one) { return FitsSeat(one->report(), seat, round->strategy()); });
  }
  auto ordered = audience_.Order(round->free, round->connected);
  const auto cover = audience_.Cover(ordered, round->connected, round->record.untried());
  std::ranges::stable_partition(ordered,
                                [&](auto* one) { return std::ranges::contains(cover, one); });
  for (const Application* one : FirstWithTheirProcesses(ordered, cover.size(), round->connected)) {
    Canary& added = *round->step.mutable_reseat()->add_all() =
        SeatOf(*one, round->strategy(), round->rollout().stage());
    // A successor may read other keys. The seat that makes up for that must not raise the bound.
    const auto is_successor = [&](const Canary& seat) {
      return seat.kind() == added.kind() && seat.handovers() > 0;
    };
    if (std::ranges::any_of(round->seats, is_successor)) added.set_handovers(kHandoversMax);
  }
}

RolloutDriver::Wait RolloutDriver::Bake(base::Duration elapsed, Round* round) {
  const auto untried =
      audience_.FindUntried(round->record.untried(), round->audience, round->connected,
                            round->has_seats ? round->strategy().bake_ms() : INT64_MAX);
  if (untried.SerializeAsString() != round->record.untried().SerializeAsString()) {
    *round->step.mutable_untried() = untried;
    return {};
  }
  if (const Canary* const seat = round->Find(Canary::NEEDS_RESTART)) {
    *progress_.mutable_restarts() = *round->SightingOf(*seat).listed;
    return {"restart", NameOf(*seat) + " needs a restart for some settings" +
                           (round->CanRestart(*seat)
                                ? ". Restart it to try them"
                                : ", so it cannot try them. Promote or abort the rollout")};
  }
  if (const Canary* const seat = round->vacancy)
    return {AwaitsStart(*seat) ? "restart" : "canary",
            NameOf(*seat) + " has stopped. If no " + (AwaitsStart(*seat) ? "start" : "instance") +
                " takes its seat and the change is not the cause, resume the rollout"};
  if (const Canary* const seat = round->Find(Canary::PENDING))
    return {"canary", NameOf(*seat) + (seat->has_before() ? " is not healthy with it yet"
                                                          : " has not accepted it yet")};
  // Only the time between two consecutive listings with healthy canaries counts as bake time.
  const bool is_consecutive = std::exchange(baked_at_, now_) == now_ - elapsed;
  const milliseconds bake(round->seats.empty() ? 0 : round->strategy().bake_ms());
  if (is_consecutive) baked_ = std::min<base::Duration>(baked_ + elapsed, bake);
  const bool has_baked = baked_ >= bake && round->tried_ms >= std::max<int64_t>(bake.count(), 2);
  if (!has_baked || !is_consecutive) done_at_.reset();
  const bool is_last = round->rollout().stage() + 1 == round->strategy().stages_size();
  // A first stage keeps its size until the change has passed it.
  if (is_last && round->has_seats && round->rollout().stage() > 0) Grow(round);
  if (round->has_step()) return {};
  if (!has_baked) {
    if (baked_ - milliseconds(round->record.baked_ms()) >=
        std::max<base::Duration>(bake / 10, std::chrono::minutes(1)))
      round->step.set_baked_ms(baked_ / milliseconds(1));
    return {};
  }
  done_at_ = done_at_.value_or(now_);
  // A frozen canary is still listed for a while. So each must report its health after the bake.
  for (const Canary& seat : round->seats) {
    const Liveness& liveness = liveness_.at(seat.id());
    if (seat.state() == Canary::STOPPED || (liveness.heard_at > *done_at_ && liveness.tried_ms > 1))
      continue;
    if (now_ < liveness.heard_at + 3 * kGapMax) return {};
    return {"canary", NameOf(seat) + " gives no sign of health"};
  }
  if (is_last && round->has_seats) Grow(round);
  if (round->has_step()) return {};
  const Wait wait = is_last ? AwaitFleet(*round) : Wait();
  if (wait.first.empty()) round->step.set_pass(true);
  return wait;
}

// Says what the last stage still lacks before the write.
RolloutDriver::Wait RolloutDriver::AwaitFleet(const Round& round) const {
  if (const std::string lack = audience_.LackOf(round.record.untried()); !lack.empty())
    return {"applications",
            lack + (round.has_seats ? ". If they have left for good, resume the rollout"
                                    : ". Promote the rollout, or abort it and use larger stages")};
  std::set<std::string_view> programs;
  for (const Canary& seat : round.seats) programs.insert(ProgramOf(seat.name()));
  for (const Application* one : round.audience) {
    // Only after its start is it known whether that program can try the change.
    const auto& report = one->report();
    if (!report.tries() && report.accepted_revision() == 0 && report.refused_revision() == 0 &&
        !programs.contains(ProgramOf(report.name())))
      return {"applications", report.name() + " is still starting"};
  }
  // Applications of a hung member are not listed until their timeouts move them to another one.
  if (now_ < fault_at_ + (round.lacks_member ? Verdicts::kTimeToReturn : Verdicts::kTimeToMove))
    return {"applications", kMayMove};
  return {};
}

std::optional<RolloutDriver::Step> RolloutDriver::Decide(
    const store::ProposalRecord& record, const store::Canaries& taken,
    const datum::applications::ListResponse& listing, base::Duration elapsed, bool has_seats) {
  elapsed = std::min(elapsed, kGapMax);
  now_ += elapsed;
  progress_.Clear();
  Round round = {record, taken, has_seats};
  const datum::policy::Rollout& rollout = round.rollout();
  const std::pair stage(store::HasChosen(rollout) ? rollout.stage() : -1, record.canaries_size());
  if (std::exchange(stage_, stage) != stage) {
    baked_ = milliseconds(record.baked_ms());
    baked_at_ = base::Duration::min();
  }
  round.step.set_id(record.proposal().id());
  round.step.set_edition(record.edition());
  ReadListing(listing, &round);
  CheckCanaries(&round);
  std::ranges::stable_sort(round.seats, {}, &Canary::state);
  CheckSeats(&round);

  Wait wait;
  if (rollout.is_paused()) {
    wait = {"user", rollout.was_restored() ? "the cluster was restored. Resume or abort the rollout"
                                           : "it is paused"};
  } else if (round.is_truncated && !store::HasPassedAll(rollout)) {
    wait = {
        "user",
        "a member has more readers of these keys than it can list. Promote or abort the rollout"};
  } else if (const Canary* const missing = round.Find(Canary::MISSING)) {
    // The change may have killed that canary, so no further application gets it.
    wait = {"canary", NameOf(*missing) + " is not connected"};
  } else if (round.has_step()) {
    // A failure or a stop goes into the log first.
  } else if (store::HasPassedAll(rollout)) {
    round.step.set_write(true);
  } else if (!store::HasChosen(rollout)) {
    wait = Choose(&round);
  } else {
    if (has_seats) Reseat(&round);
    if (!round.has_step()) wait = Bake(elapsed, &round);
  }

  progress_.set_stage(rollout.stage());
  progress_.set_waits_for(wait.first);
  progress_.set_waiting(base::AsUtf8(wait.second));
  progress_.set_baked_ms(std::clamp<int64_t>(round.tried_ms, 0, baked_ / milliseconds(1)));
  progress_.set_applications(static_cast<int>(round.audience.size()));
  round.seats.resize(std::min(round.seats.size(), kCanariesShown));
  progress_.mutable_canaries()->Assign(round.seats.begin(), round.seats.end());
  return round.has_step() ? std::optional(round.step) : std::nullopt;
}

}  // namespace server
