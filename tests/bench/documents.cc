// SPDX-License-Identifier: Apache-2.0

#include "tests/bench/documents.h"

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/random.h"
#include "glog/logging.h"
#include "tests/bench/compactor.h"
#include "tests/bench/connections.h"
#include "tests/bench/messages.h"

namespace bench {
namespace {

constexpr uint32_t kServices = 100;
constexpr uint32_t kInstancesOfService = 10;
constexpr uint32_t kDocumentsOfService = 10;
constexpr uint32_t kWatchers = kServices * kInstancesOfService;
constexpr uint64_t kWatchConnections = 99;
// The callers are the watchers, the compactor, and then one for each write.
constexpr uint32_t kFirstWrite = kWatchers + 1;
constexpr std::chrono::seconds kPatience(30);
// Each document has the number of its write after this text.
constexpr std::string_view kMark = "build-";
constexpr size_t kMarkDigits = 8;

std::string PrefixOf(uint64_t service) { return absl::StrFormat("/services/%03d/", service); }

// From 0.3 to 8 KB, and 2 KB on average. Only some of its numbers differ between two writes.
std::string PutOfDocument(uint64_t write, base::Random* random) {
  const uint64_t service = random->Below(kServices);
  const uint64_t number = random->Below(kDocumentsOfService);
  const bool is_json = number % 2 == 1;
  const std::string mark = absl::StrFormat("%s%0*d", std::string(kMark), kMarkDigits, write);
  std::string text = is_json ? absl::StrCat(R"({"version": ")", mark, "\"")
                             : absl::StrCat("version: ", mark, "\n");
  for (uint64_t part = 0; part < uint64_t{3} << number / 2; ++part) {
    const std::string host = absl::StrFormat("backend-%d.service-%d.example.org", part, service);
    const uint64_t port = 8000 + random->Below(100);
    const uint64_t timeout = 100 * random->Below(50);
    text += is_json ? absl::StrFormat(R"(, "upstream-%d": {"host": "%s", "port": %d, )"
                                      R"("timeoutMillis": %d, "retry": true, "pool": {"max": 20}})",
                                      part, host, port, timeout)
                    : absl::StrFormat(
                          "upstream-%d:\n  host: %s\n  port: %d\n  timeout-millis: %d\n"
                          "  retry: true\n  pool:\n    max: 20\n",
                          part, host, port, timeout);
  }
  if (is_json) text += "}\n";
  std::string put;
  AppendBytesField(1, absl::StrCat(PrefixOf(service), number, is_json ? ".json" : ".yaml"), &put);
  AppendBytesField(2, text, &put);
  return Framed(put);
}

std::string WatchOf(uint32_t service) {
  std::string range;
  AppendBytesField(1, PrefixOf(service), &range);
  AppendBytesField(2, PrefixOf(service) + "~", &range);
  std::string create;
  AppendBytesField(1, range, &create);
  return Framed(create);
}

class Documents {
 public:
  Documents(const DocumentOptions& options, Report* answers, Report* events)
      : options_(options), answers_(answers), events_(events) {}

  bool Run() {
    const auto on_done = [this](uint32_t caller, const CallResult& result) { End(caller, result); };
    const auto on_message = [this](uint32_t, std::string_view message) { Receive(message); };
    if (!connections_.Open(options_.endpoints, kWatchConnections, "", on_done, on_message))
      return false;
    for (uint32_t watcher = 0; watcher < kWatchers; ++watcher)
      connections_.Of(watcher).Open(watch_path_, watcher, WatchOf(watcher / kInstancesOfService));
    for (const auto give_up = Clock::now() + kPatience; watching_ < kWatchers;) {
      if (Clock::now() > give_up || !connections_.Turn()) return false;
    }
    began_ = Clock::now();
    window_ = Window(options_.warmup_seconds, options_.seconds);
    uint32_t writes = 0;
    while (StartOf(writes) < window_.end()) {
      for (; StartOf(writes) <= Clock::now(); ++writes) {
        connections_.Of(writes).Call(put_path_, kFirstWrite + writes,
                                     PutOfDocument(writes, &random_));
      }
      window_.Tick();
      compactor_.CompactIfDue(window_, &connections_);
      if (!connections_.Turn(StartOf(writes))) return false;
    }
    const uint64_t all_events = uint64_t{writes} * kInstancesOfService;
    while ((answers_->all < writes || events_->all < all_events) &&
           Clock::now() < window_.end() + kPatience) {
      if (!connections_.Turn()) return false;
    }
    answers_->failed += writes - answers_->all;
    events_->failed += all_events - events_->all;
    window_.Finish(answers_);
    window_.Finish(events_);
    return true;
  }

 private:
  Clock::time_point StartOf(uint32_t write) const {
    return began_ + InSeconds(write / options_.writes_per_second);
  }

  void Count(uint32_t write, Report* report) const {
    ++report->all;
    if (!window_.Contains(StartOf(write))) return;
    ++report->good;
    report->AddLatency(Clock::now() - StartOf(write));
    report->CountInSecond(StartOf(write) - window_.begin());
  }

  void End(uint32_t caller, const CallResult& result) {
    if (result.grpc_status != 0) {
      ++answers_->failed;
      answers_->last_failure = result.grpc_status;
    }
    if (caller < kFirstWrite) return;
    compactor_.NoteRevision(OutcomeOf(result.head).revision);
    Count(caller - kFirstWrite, answers_);
  }

  void Receive(std::string_view message) {
    size_t at = message.find(kMark);
    if (at == std::string_view::npos) ++watching_;  // the answer to the request for a watch
    for (; at != std::string_view::npos; at = message.find(kMark, at + 1)) {
      uint32_t write = 0;
      CHECK(absl::SimpleAtoi(std::string(message.substr(at + kMark.size(), kMarkDigits)), &write));
      Count(write, events_);
    }
  }

  const DocumentOptions& options_;
  Report* const answers_;
  Report* const events_;
  const std::string put_path_ = "/etcdserverpb.KV/Put";
  const std::string watch_path_ = "/etcdserverpb.Watch/Watch";
  base::Random random_{1};
  Compactor compactor_{options_.compact_seconds, kWatchers};
  Connections connections_;
  uint32_t watching_ = 0;
  Clock::time_point began_;
  Window window_{0, 0};
};

}  // namespace

bool LoadDocuments(const DocumentOptions& options, Report* answers, Report* events) {
  return Documents(options, answers, events).Run();
}

}  // namespace bench
