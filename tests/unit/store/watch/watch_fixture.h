// SPDX-License-Identifier: Apache-2.0
//
// watch_fixture.h: a hub on a state machine. The test decides when clients read.

#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "store/watch/watch_hub.h"
#include "tests/unit/store/machine_driver.h"

namespace store {

// The client's side of one stream. Responses wait here until the test reads them.
class TestSink final : public WatchSink {
 public:
  size_t Send(std::string response) override {
    return SendShared({{std::make_shared<const std::string>(std::move(response))}, nullptr});
  }
  size_t SendShared(SharedResponse response) override {
    for (const auto& piece : response.pieces) queued_ += piece->size();
    waiting_.push_back(std::move(response));
    return queued_;
  }
  void End(absl::Status status) override {
    if (!ended_.has_value()) ended_ = status;
    waiting_.clear();
  }

  // The next response. Empty if there is none.
  std::optional<etcdserverpb::WatchResponse> Read() {
    if (waiting_.empty()) return std::nullopt;
    etcdserverpb::WatchResponse response;
    std::string bytes;
    for (const auto& piece : waiting_.front().pieces) bytes += *piece;
    EXPECT_TRUE(response.ParseFromString(bytes));
    queued_ -= bytes.size();
    waiting_.pop_front();
    return response;
  }
  size_t queued() const { return queued_; }
  const std::optional<absl::Status>& ended() const { return ended_; }

 private:
  std::deque<SharedResponse> waiting_;
  size_t queued_ = 0;
  std::optional<absl::Status> ended_;
};

class WatchFixture {
 public:
  explicit WatchFixture(const WatchHubOptions& options = {}) { Begin(options); }

  void Begin(WatchHubOptions options) {
    options.cluster_id = 11;
    options.member_id = 22;
    hub = std::make_unique<WatchHub>(options, driver.operator->(), [] { return 4; });
    driver->set_observer(hub.get());
  }

  std::shared_ptr<WatchStream> Open() {
    auto sink = std::make_shared<TestSink>();
    auto stream = hub->Open(sink);
    sinks[stream.get()] = sink;
    return stream;
  }
  TestSink& sink(const std::shared_ptr<WatchStream>& stream) { return *sinks.at(stream.get()); }

  void Ask(const std::shared_ptr<WatchStream>& stream,
           const etcdserverpb::WatchCreateRequest& create) {
    etcdserverpb::WatchRequest request;
    *request.mutable_create_request() = create;
    ASSERT_TRUE(hub->Request(stream, request).ok());
  }
  void AskProgress(const std::shared_ptr<WatchStream>& stream) {
    etcdserverpb::WatchRequest request;
    request.mutable_progress_request();
    ASSERT_TRUE(hub->Request(stream, request).ok());
  }
  void AskCancel(const std::shared_ptr<WatchStream>& stream, int64_t id) {
    etcdserverpb::WatchRequest request;
    request.mutable_cancel_request()->set_watch_id(id);
    ASSERT_TRUE(hub->Request(stream, request).ok());
  }

  // Runs the hub until it has nothing to do.
  void Settle() {
    while (hub->Turn(now)) {
    }
  }
  // Returns all responses until the stream has no more.
  std::vector<etcdserverpb::WatchResponse> ReadAll(const std::shared_ptr<WatchStream>& stream) {
    std::vector<etcdserverpb::WatchResponse> all;
    do {
      Settle();
      while (auto response = sink(stream).Read()) all.push_back(*response);
      hub->Drained(stream);
      Settle();
    } while (sink(stream).queued() > 0 && !sink(stream).ended().has_value());
    return all;
  }

  static etcdserverpb::WatchCreateRequest Key(const std::string& key, int64_t start = 0) {
    etcdserverpb::WatchCreateRequest request;
    request.set_key(key);
    request.set_start_revision(start);
    return request;
  }
  static etcdserverpb::WatchCreateRequest Everything(int64_t start = 0) {
    etcdserverpb::WatchCreateRequest request = Key("", start);
    request.set_range_end(std::string(1, '\0'));
    return request;
  }

  MachineDriver driver;
  std::unique_ptr<WatchHub> hub;
  std::map<WatchStream*, std::shared_ptr<TestSink>> sinks;
  base::TimePoint now{};
};

}  // namespace store
