// SPDX-License-Identifier: Apache-2.0

#include "raft/node/inbox.h"

#include <type_traits>
#include <utility>

#include "raft/core/log.h"

namespace raft {
namespace {

size_t MessageBytes(const Envelope& envelope) {
  size_t bytes = sizeof envelope;
  if (const auto* append = std::get_if<AppendEntries>(&envelope.message)) {
    for (const EntryRef& entry : append->entries) bytes += EntryBytes(*entry);
  } else if (const auto* forward = std::get_if<PublishForward>(&envelope.message)) {
    for (const Proposal& proposal : forward->proposals) bytes += proposal.command.size();
  }
  return bytes;
}

}  // namespace

// Concurrent callers may exceed the limits by one item each.
bool Inbox::Pending::Reserve(size_t more, size_t requests_max, size_t bytes_max) {
  if (requests.load(std::memory_order_relaxed) >= requests_max ||
      bytes.load(std::memory_order_relaxed) + more > bytes_max) {
    return false;
  }
  ++requests;
  bytes.fetch_add(more, std::memory_order_relaxed);
  return true;
}

void Inbox::Pending::Free(size_t requests_freed, size_t bytes_freed) {
  requests.fetch_sub(requests_freed, std::memory_order_relaxed);
  bytes.fetch_sub(bytes_freed, std::memory_order_relaxed);
}

template <typename T>
bool Inbox::TryPush(T* item, size_t bytes, Pending* pending) {
  bytes = CountedBytes(bytes, bytes_max_);
  if (!pending->Reserve(bytes, requests_max_, bytes_max_)) return false;
  InboxItem wrapped(std::move(*item));
  if (queue_.TryPush(&wrapped)) {
    // Reads that wait here must not take the places of writes.
    const bool can_wait =
        std::is_same_v<T, WaitingRead> && reads_can_wait_ && pending->requests < requests_max_ / 2;
    if (!can_wait) wake_();
    return true;
  }
  *item = std::move(std::get<T>(wrapped));
  pending->Free(1, bytes);
  return false;
}

bool Inbox::TryPush(WaitingPublish* item) { return TryPush(item, item->command.size(), &clients_); }

bool Inbox::TryPush(WaitingRead* item) { return TryPush(item, 0, &clients_); }

bool Inbox::TryPush(Envelope* item) {
  const size_t bytes = MessageBytes(*item);
  Event event(std::move(*item));
  if (TryPush(&event, bytes, &peers_)) return true;
  *item = std::get<Envelope>(std::move(event));
  return false;
}

void Inbox::PushReport(Event report) {
  queue_.Push(std::move(report));
  wake_();
}

// TryPush counts a read before it looks at the flag. So one of the two functions wakes the thread.
void Inbox::SetReadsCanWait(bool can_wait) {
  if (reads_can_wait_.exchange(can_wait) && !can_wait && clients_.requests > 0) wake_();
}

std::vector<InboxItem> Inbox::TakeNow() {
  std::vector<InboxItem> items = queue_.TakeNow();
  for (const InboxItem& item : items) {
    if (const auto* publish = std::get_if<WaitingPublish>(&item)) {
      clients_.Free(1, CountedBytes(publish->command.size(), bytes_max_));
    } else if (std::holds_alternative<WaitingRead>(item)) {
      clients_.Free(1, 0);
    } else if (const auto* envelope = std::get_if<Envelope>(&std::get<Event>(item))) {
      peers_.Free(1, CountedBytes(MessageBytes(*envelope), bytes_max_));
    }
  }
  return items;
}

}  // namespace raft
