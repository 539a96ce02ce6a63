// SPDX-License-Identifier: Apache-2.0
//
// text_commands.h: gives a KvMachine commands in protobuf's text format.

#pragma once

#include <memory>
#include <string>
#include <vector>

#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "store/engine/memory_engine.h"
#include "store/format/state_format.h"
#include "store/kv_machine.h"

namespace store {

inline std::unique_ptr<Engine> NewMemoryEngine() {
  return std::make_unique<MemoryEngine>(std::make_shared<MemoryDisk>());
}

inline etcdserverpb::InternalRaftRequest ParseCommand(const std::string& text) {
  etcdserverpb::InternalRaftRequest command;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &command)) << text;
  return command;
}

// Applies them as one batch. Returns the first refusal.
inline absl::Status ApplyEntries(KvMachine& machine, const std::vector<std::string>& commands,
                                 raft::EntryKind kind = raft::EntryKind::kCommand) {
  std::vector<raft::ApplyItem> items;
  raft::Index index = machine.applied().index;
  for (const std::string& command : commands) {
    index = index + 1;
    items.push_back({std::make_shared<raft::Entry>(
        raft::Entry{.term = raft::Term(1), .index = index, .kind = kind, .command = command})});
  }
  std::vector<raft::ApplyResult> results;
  machine.Apply(items, &results);
  absl::Status status;
  for (const raft::ApplyResult& result : results) status.Update(result.status);
  return status;
}

inline absl::Status TryTexts(KvMachine& machine, std::vector<std::string> texts) {
  for (std::string& text : texts) text = ParseCommand(text).SerializeAsString();
  return ApplyEntries(machine, texts);
}

inline void ApplyText(KvMachine& machine, const std::string& text) {
  EXPECT_EQ(TryTexts(machine, {text}), absl::OkStatus()) << text.substr(0, 200);
}

inline std::unique_ptr<KvMachine> OpenRaised(base::Format format = base::kNewestFormat,
                                             std::unique_ptr<Engine> engine = NewMemoryEngine(),
                                             const KvMachineOptions& options = {}) {
  std::unique_ptr<KvMachine> machine = KvMachine::Open(std::move(engine), options).value();
  EXPECT_TRUE(ApplyEntries(*machine, {EncodeFormat(format)}, raft::EntryKind::kFormat).ok());
  return machine;
}

}  // namespace store
