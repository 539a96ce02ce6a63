// SPDX-License-Identifier: Apache-2.0

#include "server/start/report.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "server/start/advice.h"
#include "server/start/cards.h"

namespace server::start {
namespace {

using datum::inspect::InspectResponse;
using Row = datum::inspect::Member;

std::string StateOf(const Card& card) {
  switch (card.stage()) {
    case Card::RUNS:
      return card.is_fenced() ? "fenced" : card.has_leader() ? "serves" : "has no leader";
    case Card::YIELDS:
      return "does not serve";
    case Card::RESTORES:
      return "waits to restore";
    default:
      return card.member_id() == 0 ? "waits to join" : "starts";
  }
}

void AddRow(const Card& card, InspectResponse* report) {
  Row* const row = report->add_members();
  row->set_name(card.place().name());
  if (!card.place().peer_urls().empty()) row->set_peer_url(card.place().peer_urls(0));
  row->set_state(StateOf(card));
  if (card.member_id() == 0) return;
  row->set_history(store::IncarnationText(card.roster().ancestry()));
  *row->mutable_contents() = ContentsOf(card);
}

void AddAdvice(const Card& card, InspectResponse* report) {
  if (card.advice().reason() == Reason::NO_REASON) return;
  const auto encoded = [](const Way& way) { return way.SerializeAsString(); };
  const auto same = std::ranges::find_if(*report->mutable_advice(), [&](const Advice& known) {
    return std::ranges::equal(known.ways(), card.advice().ways(), {}, encoded, encoded);
  });
  Advice& advice = same != report->advice().end() ? *same : *report->add_advice() = card.advice();
  advice.add_members(card.place().name());
}

}  // namespace

absl::StatusOr<InspectResponse> ReportOf(const Facts& facts) {
  const Card self = CardOf(facts);
  Cards cards = {&self};
  for (const auto& [name, address, answer] : AnswersIn(facts)) {
    if (!answer.ok()) continue;
    const Card& card = answer->card();
    if (card.contents().has_authentication() && !self.contents().has_authentication()) {
      return absl::PermissionDeniedError(absl::StrCat(
          "datum: this member cannot check who you are; ask ", card.place().name(), " as root"));
    }
    if (card.process() == 0 || !std::ranges::contains(cards, card.process(), &Card::process))
      cards.push_back(&card);
  }
  std::ranges::stable_sort(cards, {}, [](const Card* card) { return card->place().name(); });
  InspectResponse report;
  for (const Card* card : cards) {
    AddRow(*card, &report);
    AddAdvice(*card, &report);
  }
  for (const auto& [name, address, answer] : AnswersIn(facts)) {
    if (answer.ok() || std::ranges::contains(report.members(), name, &Row::name)) continue;
    Row* const row = report.add_members();
    row->set_name(name);
    row->set_peer_url(address);
    row->set_state("silent");
    row->set_error(base::Printable(std::string(answer.status().message())));
  }
  std::ranges::stable_sort(*report.mutable_members(), {}, &Row::name);
  return report;
}

}  // namespace server::start
