// SPDX-License-Identifier: Apache-2.0

#include "store/watch/watch_events.h"

#include <algorithm>
#include <string_view>

#include "base/canary.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/etcd/rpc.pb.h"
#include "store/format/key_value.h"

namespace store {
namespace {

// A larger event has a block of its own.
constexpr size_t kBlockBytes = 16 << 10;

mvccpb::Event* AddEvent(Revision revision, const Change& change,
                        etcdserverpb::WatchResponse* response) {
  mvccpb::Event* event = response->add_events();
  if (change.kind == ChangeKind::kPut) {
    event->set_type(mvccpb::Event::PUT);
    FillKeyValue(change.key, change.datum, event->mutable_kv());
  } else {
    event->set_type(mvccpb::Event::DELETE);
    event->mutable_kv()->set_key(change.key.data(), change.key.size());
    event->mutable_kv()->set_mod_revision(revision.main);
  }
  return event;
}

}  // namespace

absl::StatusOr<WatchEvents::Run> WatchEvents::Add(Revision revision, const Change& change) {
  // Protobuf messages can be concatenated. So a response with only this event can be appended to
  // any other response.
  etcdserverpb::WatchResponse response;
  mvccpb::Event* const event = AddEvent(revision, change, &response);
  if (previous_ && !base::Planted("watch-previous-left-out")) {
    const auto fill = [&](const Datum& datum) {
      FillKeyValue(change.key, datum, event->mutable_prev_kv());
    };
    RETURN_IF_ERROR(reader_->ReadPrevious(revision, change, fill).status());
  }
  const Run run = {bytes_, bytes_ + response.ByteSizeLong()};
  if (blocks_.empty() || blocks_.back()->bytes.size() + run.bytes() > kBlockBytes) {
    if (!blocks_.empty()) blocks_.back()->bytes.shrink_to_fit();
    blocks_.push_back(std::make_shared<Block>());
    blocks_.back()->begin = run.begin;
  }
  CHECK(response.AppendToString(&blocks_.back()->bytes));
  bytes_ = run.end;
  return run;
}

template <typename Visit>
void WatchEvents::ForEachBlock(Run run, const Visit& visit) const {
  auto block = std::partition_point(blocks_.begin(), blocks_.end(), [&](const auto& each) {
    return each->begin + each->bytes.size() <= run.begin;
  });
  for (; run.bytes() > 0; ++block) {
    const std::string_view part =
        std::string_view((*block)->bytes).substr(run.begin - (*block)->begin, run.bytes());
    visit(*block, part);
    run.begin += part.size();
  }
}

void WatchEvents::Copy(Run run, std::string* response) const {
  ForEachBlock(run, [&](const auto&, std::string_view part) { response->append(part); });
}

SharedResponse WatchEvents::Share(std::string head, const std::vector<Run>& runs, Lane lane) {
  SharedResponse response = {{}, std::make_shared<EventCharge>(memory_, lane)};
  std::string copied = std::move(head);
  const auto add_copied = [&] {
    if (copied.empty()) return;
    response.charge->Add(sizeof(std::string) + copied.capacity());
    response.pieces.push_back(std::make_shared<const std::string>(std::exchange(copied, {})));
  };
  for (const Run run : runs) {
    ForEachBlock(run, [&](const std::shared_ptr<Block>& block, std::string_view part) {
      if (part.size() < block->bytes.size()) {
        if (copied.size() + part.size() > kBlockBytes) add_copied();
        copied.append(part);
        return;
      }
      add_copied();
      if (!block->charge.has_value()) block->charge.emplace(memory_, lane);
      response.pieces.emplace_back(block, &block->bytes);
    });
  }
  add_copied();
  response.charge->Add(response.pieces.capacity() * sizeof(response.pieces.front()));
  return response;
}

void WatchEvents::EndRound() {
  for (const std::shared_ptr<Block>& block : blocks_) {
    if (block->charge.has_value()) block->charge->Add(block->bytes.capacity());
  }
  blocks_.clear();
  bytes_ = 0;
}

}  // namespace store
