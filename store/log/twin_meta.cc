// SPDX-License-Identifier: Apache-2.0

#include "store/log/twin_meta.h"
#include "base/log_values.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/disk.pb.h"

namespace store {
namespace {

// Adds the write number as a field at the end of the record's message. Records without a number can
// be read too; they count as the oldest.
std::string WithNumber(const std::string& value, uint64_t number) {
  datum::disk::WriteNumber last;
  last.set_write_number(number);
  return value + last.SerializeAsString();
}

uint64_t NumberOf(const std::string& stored) {
  datum::disk::WriteNumber last;
  return last.ParseFromString(stored) ? last.write_number() : 0;
}

std::string WithoutNumber(const std::string& stored) {
  datum::disk::WriteNumber last;
  last.set_write_number(NumberOf(stored));
  return stored.substr(0, stored.size() - last.ByteSizeLong());
}

const std::string* Find(const MetaRecords& records, const std::string& name) {
  const auto found = records.find(name);
  return found == records.end() ? nullptr : &found->second;
}

}  // namespace

absl::StatusOr<TwinMeta::Copy> TwinMeta::Read(const Place& place) {
  Copy copy;
  ASSIGN_OR_RETURN(copy.store, place.open());
  ASSIGN_OR_RETURN(copy.records, copy.store->ReadAll());
  return copy;
}

absl::StatusOr<std::unique_ptr<MetaStore>> TwinMeta::Open(const Place& first, const Place& second) {
  const Place* const places[] = {&first, &second};
  absl::StatusOr<Copy> found[] = {Read(first), Read(second)};
  // Errors other than damage may be temporary: the copy may be readable at the next start. So
  // return them before anything is repaired.
  for (const absl::StatusOr<Copy>& copy : found) {
    if (!copy.ok() && !absl::IsDataLoss(copy.status())) return copy.status();
  }
  for (int i = 0; i < 2; ++i) {
    if (found[i].ok()) continue;
    const absl::Status damage = found[i].status();
    const absl::StatusOr<Copy>& other = found[1 - i];
    if (!other.ok() || other->records.empty()) return damage;
    LOG(ERROR) << "promises damaged place=" << places[i]->name
               << " repaired_from=" << places[1 - i]->name
               << " damage=" << base::Quoted(damage.message());
    RETURN_IF_ERROR(places[i]->set_aside());
    found[i] = Read(*places[i]);
    RETURN_IF_ERROR(found[i].status());
  }
  std::unique_ptr<TwinMeta> twin(new TwinMeta());
  for (int i = 0; i < 2; ++i) twin->copies_[i] = *std::move(found[i]);
  twin->TakeNewest();
  return twin;
}

void TwinMeta::TakeNewest() {
  std::set<std::string> names;
  for (const Copy& copy : copies_) {
    for (const auto& [name, stored] : copy.records) names.insert(name);
  }
  MetaRecords repairs[2];
  for (const std::string& name : names) {
    const std::string* const stored[] = {Find(copies_[0].records, name),
                                         Find(copies_[1].records, name)};
    const int newer = stored[0] == nullptr ||
                      (stored[1] != nullptr && NumberOf(*stored[1]) > NumberOf(*stored[0]));
    const std::string& newest = *stored[newer];
    const std::string* const other = stored[1 - newer];
    if (other == nullptr || *other != newest) repairs[1 - newer][name] = newest;
    records_[name] = WithoutNumber(newest);
    last_write_ = std::max(last_write_, NumberOf(newest));
  }
  for (int i = 0; i < 2; ++i) {
    // In one write, because records that were saved together must stay together.
    if (!repairs[i].empty()) copies_[i].store->PutAllDurably(repairs[i]);
    copies_[i].records.clear();
  }
}

absl::StatusOr<MetaRecords> TwinMeta::ReadAll() {
  std::lock_guard lock(mutex_);
  return records_;
}

void TwinMeta::PutAllDurably(const MetaRecords& records) {
  std::lock_guard lock(mutex_);
  MetaRecords stored;
  for (const auto& [name, value] : records) {
    stored[name] = WithNumber(value, ++last_write_);
    records_[name] = value;
  }
  copies_[0].store->PutAllDurably(stored);
  if (base::Planted("promises-in-one-place")) return;
  copies_[1].store->PutAllDurably(stored);
}

}  // namespace store
