// SPDX-License-Identifier: Apache-2.0

#include "store/log/promises.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/status.h"
#include "glog/logging.h"

namespace store {
namespace {

constexpr char kHardState[] = "hard_state";
constexpr char kIdentity[] = "identity";
constexpr char kBootCount[] = "boot_count";
constexpr char kCurrentState[] = "current_state";
constexpr char kConfiguration[] = "configuration";
constexpr char kNotes[] = "notes";

// Sets *found to whether the record exists.
absl::Status ReadRecord(const MetaRecords& records, const char* name,
                        google::protobuf::MessageLite* record, bool* found) {
  const auto stored = records.find(name);
  *found = stored != records.end();
  if (*found && !record->ParseFromString(stored->second)) {
    return absl::DataLossError(absl::StrCat("meta: the record ", name, " cannot be decoded"));
  }
  return absl::OkStatus();
}

std::vector<raft::NodeId> NodeIds(const google::protobuf::RepeatedField<uint64_t>& ids) {
  return {ids.begin(), ids.end()};
}

}  // namespace

datum::disk::NewestConfiguration RecordOf(const IndexedConfiguration& configuration) {
  datum::disk::NewestConfiguration record;
  record.set_index(configuration.first.value());
  for (raft::NodeId id : configuration.second.voters()) record.add_voters(id.value());
  for (raft::NodeId id : configuration.second.learners()) record.add_learners(id.value());
  return record;
}

absl::StatusOr<std::unique_ptr<Promises>> Promises::Load(std::unique_ptr<MetaStore> meta) {
  ASSIGN_OR_RETURN(const MetaRecords records, meta->ReadAll());
  auto promises = std::unique_ptr<Promises>(new Promises(std::move(meta)));
  bool found = false;
  datum::disk::HardState hard_state;
  RETURN_IF_ERROR(ReadRecord(records, kHardState, &hard_state, &found));
  promises->hard_state_.current_term = raft::Term(hard_state.current_term());
  if (hard_state.has_voted_for()) {
    promises->hard_state_.voted_for = raft::NodeId(hard_state.voted_for());
  }
  promises->hard_state_.abstaining = hard_state.abstaining();
  promises->hard_state_.later_boot = raft::Boot(hard_state.later_boot());
  datum::disk::Identity identity;
  RETURN_IF_ERROR(ReadRecord(records, kIdentity, &identity, &found));
  if (found) promises->identity_ = identity;
  datum::disk::NewestConfiguration configuration;
  RETURN_IF_ERROR(ReadRecord(records, kConfiguration, &configuration, &found));
  promises->configuration_ = {
      raft::Index(configuration.index()),
      raft::Configuration(NodeIds(configuration.voters()), NodeIds(configuration.learners()))};
  if (const auto notes = records.find(kNotes); notes != records.end())
    promises->notes_ = notes->second;

  datum::disk::BootCount boots;
  RETURN_IF_ERROR(ReadRecord(records, kBootCount, &boots, &found));
  promises->boots_ = boots.boots();
  RETURN_IF_ERROR(ReadRecord(records, kCurrentState, &promises->state_, &found));
  if (!found) promises->state_.set_state_number(1);
  return promises;
}

std::string Promises::EncodeNext(const raft::HardState& hard_state) const {
  CHECK_GE(hard_state.current_term, hard_state_.current_term) << "the term would decrease";
  if (hard_state.current_term == hard_state_.current_term && hard_state_.voted_for) {
    CHECK(hard_state.voted_for == hard_state_.voted_for) << "the vote of this term would change";
  }
  datum::disk::HardState record;
  record.set_current_term(hard_state.current_term.value());
  if (hard_state.voted_for) record.set_voted_for(hard_state.voted_for->value());
  record.set_abstaining(hard_state.abstaining);
  record.set_later_boot(hard_state.later_boot.value());
  return record.SerializeAsString();
}

void Promises::SaveHardState(const raft::HardState& hard_state) {
  meta_->PutDurably(kHardState, EncodeNext(hard_state));
  hard_state_ = hard_state;
}

void Promises::SaveStart(const datum::disk::Identity& identity, std::string notes,
                         const raft::HardState& hard_state) {
  meta_->PutAllDurably({{kIdentity, identity.SerializeAsString()},
                        {kNotes, notes},
                        {kHardState, EncodeNext(hard_state)}});
  identity_ = identity;
  notes_ = std::move(notes);
  hard_state_ = hard_state;
}

void Promises::RaiseTerm(raft::Term term) {
  if (term <= hard_state_.current_term) return;
  raft::HardState raised = hard_state_;
  raised.current_term = term;
  raised.voted_for.reset();
  SaveHardState(raised);
}

void Promises::SaveIdentity(const datum::disk::Identity& identity) {
  meta_->PutDurably(kIdentity, identity.SerializeAsString());
  identity_ = identity;
}

void Promises::SaveNotes(std::string notes) {
  if (notes == notes_) return;
  meta_->PutDurably(kNotes, notes);
  notes_ = std::move(notes);
}

void Promises::SaveConfiguration(raft::Index index, const raft::Configuration& configuration) {
  if (index <= configuration_.first && !configuration_.second.voters().empty()) return;
  configuration_ = {index, configuration};
  meta_->PutDurably(kConfiguration, RecordOf(configuration_).SerializeAsString());
}

uint64_t Promises::CountBoot(uint64_t first) {
  if (base::Planted("boots-not-counted") && boots_ > 0) return boots_;
  const uint64_t next =
      std::max(boots_ == 0 ? first : boots_ + 1, hard_state_.later_boot.value() + 1);
  datum::disk::BootCount record;
  record.set_boots(next);
  meta_->PutDurably(kBootCount, record.SerializeAsString());
  boots_ = next;
  return boots_;
}

void Promises::SaveTakenState(uint64_t number, raft::LogPosition position) {
  std::lock_guard lock(state_mutex_);
  state_.set_state_number(number);
  state_.set_taken_index(position.index.value());
  state_.set_taken_term(position.term.value());
  meta_->PutDurably(kCurrentState, state_.SerializeAsString());
}

bool Promises::TookAt(raft::LogPosition position) const {
  return position.index != raft::Index{} && state_.taken_index() == position.index.value() &&
         state_.taken_term() == position.term.value();
}

bool Promises::LogUnsettledAt(raft::LogPosition position) const {
  std::lock_guard lock(state_mutex_);
  return TookAt(position);
}

void Promises::LogSettled(raft::LogPosition position) {
  std::lock_guard lock(state_mutex_);
  // Another snapshot may have been installed since.
  if (TookAt(position)) ForgetTaken();
}

void Promises::LogSettled() {
  std::lock_guard lock(state_mutex_);
  if (state_.taken_index() != 0) ForgetTaken();
}

void Promises::ForgetTaken() {
  state_.clear_taken_index();
  state_.clear_taken_term();
  meta_->PutDurably(kCurrentState, state_.SerializeAsString());
}

}  // namespace store
