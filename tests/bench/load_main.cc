// SPDX-License-Identifier: Apache-2.0
//
// The load generator of tools/dev bench. Each client repeats calls of etcd's API. All clients run
// on one thread.
//
// Prints one line of JSON, and a second one for the events of "documents". The exit code is 1 if a
// connection broke or no call succeeded.

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>
#include <vector>

#include "base/random.h"
#include "gflags/gflags.h"
#include "glog/logging.h"
#include "tests/bench/compactor.h"
#include "tests/bench/connections.h"
#include "tests/bench/documents.h"
#include "tests/bench/messages.h"
#include "tests/bench/report.h"
#include "tests/bench/streams.h"

DEFINE_string(endpoints, "127.0.0.1:2379", "the members, as host:port, separated by commas");
DEFINE_string(
    workload, "put",
    "fill (each key once), txn (compares the revision, and puts), put, range, range-serializable, "
    "mix (90 % range, 10 % put), "
    "page (500 keys), count (all keys from a random one), watch (all clients watch one key; "
    "counts events), keep-alive (each client renews its lease) or documents (documents.h)");
DEFINE_uint64(clients, 64, "number of clients, with one call at a time each");
DEFINE_uint64(connections, 4, "number of connections, spread over the endpoints");
DEFINE_uint64(keys, 10'000, "number of keys");
DEFINE_uint64(key_size, 16, "size of a key in bytes");
DEFINE_uint64(value_size, 256, "size of a value in bytes");
DEFINE_bool(random_values, false, "values that cannot be compressed, instead of one repeated byte");
DEFINE_double(seconds, 3, "measured time");
DEFINE_double(warmup, 0.5, "time before the measurement, in seconds");
DEFINE_uint64(count, 0, "if not 0: end after this number of calls");
DEFINE_string(token, "", "the token of a user, if authentication is on");
DEFINE_string(revisions, "", "a file with the revision of each key: fill writes it, txn needs it");
DEFINE_double(compact_seconds, 0, "if not 0: txn and documents compact at this interval");
DEFINE_double(rate, 0, "if not 0: the calls that begin in a second");
DEFINE_string(tls, "", "a directory with ca.pem, cert.pem and key.pem, for mutual TLS");
DEFINE_uint64(seed, 1, "seed for the order of the keys");

namespace bench {
namespace {

constexpr uint64_t kPageKeys = 500;
constexpr uint64_t kFillBytes = 32 << 10;
constexpr uint64_t kFillKeysMax = 100;
// With --count, the benchmark must also end if the server stops responding.
constexpr double kCountSecondsMax = 120;

std::string KeyText(uint64_t number) {
  std::string digits = std::to_string(number);
  const size_t size = std::max<size_t>(FLAGS_key_size, digits.size());
  return std::string(size - digits.size(), '0') + digits;
}

// Encodes the request once. Only the key and a random value change from call to call.
class PreparedRequest {
 public:
  explicit PreparedRequest(const std::string& workload) {
    const bool range = workload != "put";
    path_ = range ? "/etcdserverpb.KV/Range" : "/etcdserverpb.KV/Put";
    std::string message;
    AppendBytesField(1, KeyText(FLAGS_keys - 1), &message);
    if (!range) AppendBytesField(2, std::string(FLAGS_value_size, 'v'), &message);
    const std::string to_the_last_key(1, '\0');
    if (workload == "page" || workload == "count") AppendBytesField(2, to_the_last_key, &message);
    if (workload == "page") AppendNumberField(3, kPageKeys, &message);  // limit
    if (workload == "range-serializable") AppendNumberField(7, 1, &message);
    if (workload == "count") AppendNumberField(9, 1, &message);  // count_only
    if (!range && FLAGS_random_values) random_bytes_ = FLAGS_value_size;
    framed_ = Framed(message);
    key_at_ = framed_.find(KeyText(FLAGS_keys - 1), kPrefixBytes);
  }

  const std::string& path() const { return path_; }
  std::string ForKey(uint64_t number, base::Random* random) const {
    std::string bytes = framed_;
    const std::string key = KeyText(number);
    std::copy(key.begin(), key.end(), bytes.begin() + static_cast<ptrdiff_t>(key_at_));
    for (size_t at = bytes.size() - random_bytes_; at < bytes.size(); at += sizeof(uint64_t)) {
      const uint64_t word = random->Next();
      std::memcpy(&bytes[at], &word, std::min(sizeof word, bytes.size() - at));
    }
    return bytes;
  }

 private:
  std::string path_;
  std::string framed_;
  size_t key_at_ = 0;
  // This many bytes at the end of the request are random.
  size_t random_bytes_ = 0;
};

// The number of puts in one Txn of the workload "fill".
uint64_t FillKeys() {
  return std::clamp<uint64_t>(kFillBytes / (FLAGS_key_size + FLAGS_value_size + 1), 1,
                              kFillKeysMax);
}

std::string FillRequest(const PreparedRequest& put, uint64_t number, base::Random* random) {
  std::string txn;
  const uint64_t end = std::min((number + 1) * FillKeys(), FLAGS_keys);
  for (uint64_t key = number * FillKeys(); key < end; ++key) {
    std::string operation;
    AppendBytesField(2, put.ForKey(key, random).substr(kPrefixBytes), &operation);  // request_put
    AppendBytesField(2, operation, &txn);                                           // success
  }
  return Framed(txn);
}

std::string TxnRequest(const PreparedRequest& put, uint64_t key, int64_t revision,
                       base::Random* random) {
  std::string compare;
  AppendNumberField(2, 2, &compare);  // target: MOD
  AppendBytesField(3, KeyText(key), &compare);
  AppendNumberField(6, static_cast<uint64_t>(revision), &compare);
  std::string operation;
  AppendBytesField(2, std::string_view(put.ForKey(key, random)).substr(kPrefixBytes), &operation);
  std::string txn;
  AppendBytesField(1, compare, &txn);
  AppendBytesField(2, operation, &txn);
  return Framed(txn);
}

class Load {
 public:
  Load()
      : range_(FLAGS_workload),
        range_percent_(FLAGS_workload == "mix"                               ? 90
                       : FLAGS_workload == "put" || FLAGS_workload == "fill" ? 0
                                                                             : 100),
        random_(FLAGS_seed),
        window_(FLAGS_count != 0 ? 0 : FLAGS_warmup,
                FLAGS_count != 0 ? kCountSecondsMax : FLAGS_seconds) {}

  // Returns false if a connection broke.
  bool Run();
  const Report& report() const { return report_; }

 private:
  void Begin(uint32_t caller);
  void End(uint32_t caller, const CallResult& result);
  // Returns false if the compare of a Txn has failed.
  bool NoteRevision(uint32_t caller, const CallResult& result);
  // Begins the calls that --rate allows by now. Returns when it allows the next one.
  Clock::time_point BeginDue();

  const std::string txn_path_ = "/etcdserverpb.KV/Txn";
  const PreparedRequest put_{"put"};
  const PreparedRequest range_;
  // The share of calls that are ranges, in percent.
  const uint64_t range_percent_;
  base::Random random_;
  Window window_;
  Connections connections_;
  std::vector<Clock::time_point> begun_at_{FLAGS_clients};
  // Whether the present call of each client is a range.
  std::vector<bool> ranges_ = std::vector<bool>(FLAGS_clients);
  const bool fills_ = FLAGS_workload == "fill";
  const bool compares_ = FLAGS_workload == "txn";
  // The first key of the present call of each client, and the revision of each key.
  std::vector<uint64_t> keys_ = std::vector<uint64_t>(FLAGS_clients);
  std::vector<int64_t> revisions_ = std::vector<int64_t>(FLAGS_keys);
  // The caller after the clients compacts.
  Compactor compactor_{FLAGS_compact_seconds, static_cast<uint32_t>(FLAGS_clients)};
  // The callers that wait for --rate.
  std::vector<uint32_t> resting_;
  const Clock::time_point began_ = Clock::now();
  uint64_t in_flight_ = 0;
  Report report_;
};

void Load::Begin(uint32_t caller) {
  ++report_.all;
  ++in_flight_;
  begun_at_[caller] = Clock::now();
  if (compares_) {
    // Each client has keys of its own, so no compare fails.
    const uint64_t key = caller + random_.Below(FLAGS_keys / FLAGS_clients) * FLAGS_clients;
    keys_[caller] = key;
    return connections_.Of(caller).Call(txn_path_, caller,
                                        TxnRequest(put_, key, revisions_[key], &random_));
  }
  if (fills_) {
    keys_[caller] = (report_.all - 1) * FillKeys();
    return connections_.Of(caller).Call(txn_path_, caller,
                                        FillRequest(put_, report_.all - 1, &random_));
  }
  ranges_[caller] = range_percent_ > 0 && random_.Below(100) < range_percent_;
  const PreparedRequest& request = ranges_[caller] ? range_ : put_;
  connections_.Of(caller).Call(request.path(), caller,
                               request.ForKey(random_.Below(FLAGS_keys), &random_));
}

bool Load::NoteRevision(uint32_t caller, const CallResult& result) {
  if (!fills_ && !compares_) return true;
  const Outcome outcome = OutcomeOf(result.head);
  if (!outcome.succeeded) return false;
  const uint64_t end = std::min(keys_[caller] + (fills_ ? FillKeys() : 1), FLAGS_keys);
  for (uint64_t key = keys_[caller]; key < end; ++key) revisions_[key] = outcome.revision;
  compactor_.NoteRevision(outcome.revision);
  return true;
}

Clock::time_point Load::BeginDue() {
  for (; !resting_.empty(); resting_.pop_back()) {
    const auto due = began_ + InSeconds(static_cast<double>(report_.all) / FLAGS_rate);
    if (due > Clock::now()) return due;
    Begin(resting_.back());
  }
  return Clock::time_point::max();
}

void Load::End(uint32_t caller, const CallResult& result) {
  if (caller == compactor_.caller()) {
    if (result.grpc_status != 0) ++report_.failed;
    return;
  }
  --in_flight_;
  const auto now = Clock::now();
  const bool succeeded = result.grpc_status == 0 && NoteRevision(caller, result);
  if (window_.Contains(now)) {
    if (!succeeded) {
      ++report_.failed;
      report_.last_failure = result.grpc_status;
    } else {
      ++report_.good;
      const bool has_value = FLAGS_workload == "count" || result.message_bytes >= FLAGS_value_size;
      if (ranges_[caller] && !has_value) ++report_.empty;
      report_.AddLatency(now - begun_at_[caller]);
      report_.CountInSecond(now - window_.begin());
    }
  }
  if (FLAGS_count != 0 ? report_.all >= FLAGS_count : now >= window_.end()) return;
  FLAGS_rate == 0 ? Begin(caller) : resting_.push_back(caller);
}

bool Load::Run() {
  const auto done = [this](uint32_t caller, const CallResult& result) { End(caller, result); };
  if (!connections_.Open(FLAGS_endpoints, FLAGS_connections, FLAGS_token, done, nullptr)) {
    return false;
  }
  const auto revisions_bytes = std::ssize(revisions_) * static_cast<ptrdiff_t>(sizeof(int64_t));
  char* const revisions = reinterpret_cast<char*>(revisions_.data());
  if (compares_) CHECK(std::ifstream(FLAGS_revisions).read(revisions, revisions_bytes));
  const uint64_t clients =
      FLAGS_count == 0 ? FLAGS_clients : std::min<uint64_t>(FLAGS_clients, FLAGS_count);
  for (uint32_t caller = 0; caller < clients; ++caller) Begin(caller);
  const auto give_up = window_.end() + std::chrono::seconds(10);
  while (in_flight_ + resting_.size() > 0 && Clock::now() < give_up) {
    window_.Tick();
    if (compares_) compactor_.CompactIfDue(window_, &connections_);
    if (!connections_.Turn(BeginDue())) return false;
  }
  window_.Finish(&report_);
  if (!FLAGS_revisions.empty() && (fills_ || compares_)) {
    CHECK(std::ofstream(FLAGS_revisions).write(revisions, revisions_bytes));
  }
  if (FLAGS_count != 0) {
    report_.seconds = std::chrono::duration<double>(Clock::now() - window_.begin()).count();
  }
  report_.failed += in_flight_;
  return true;
}

int Main() {
  const std::vector<std::string> workloads = {
      "fill", "txn",   "put",   "range",      "range-serializable", "mix",
      "page", "count", "watch", "keep-alive", "documents"};
  if (std::find(workloads.begin(), workloads.end(), FLAGS_workload) == workloads.end() ||
      FLAGS_clients == 0 || FLAGS_connections == 0 || FLAGS_keys == 0 ||
      (FLAGS_workload == "txn" && FLAGS_keys < FLAGS_clients) ||
      (FLAGS_workload == "documents" && FLAGS_rate <= 0)) {
    std::fprintf(stderr,
                 "load: --workload, --clients, --connections, --keys or --rate is not usable\n");
    return 2;
  }
  if (FLAGS_workload == "fill") FLAGS_count = (FLAGS_keys + FillKeys() - 1) / FillKeys();
  if (!FLAGS_tls.empty()) UseTls(FLAGS_tls);
  Report report;
  Report events;
  bool connected = false;
  if (FLAGS_workload == "documents") {
    connected = LoadDocuments(
        {FLAGS_endpoints, FLAGS_rate, FLAGS_warmup, FLAGS_seconds, FLAGS_compact_seconds}, &report,
        &events);
  } else if (FLAGS_workload == "watch" || FLAGS_workload == "keep-alive") {
    const StreamOptions options = {FLAGS_endpoints,   FLAGS_token,  FLAGS_clients,
                                   FLAGS_connections, FLAGS_warmup, FLAGS_seconds,
                                   FLAGS_value_size};
    connected =
        FLAGS_workload == "watch" ? LoadWatches(options, &report) : LoadRenewals(options, &report);
  } else {
    Load load;
    connected = load.Run();
    report = load.report();
  }
  if (!connected) {
    std::fprintf(stderr, "load: a connection broke\n");
    return 1;
  }
  report.Print(FLAGS_workload);
  if (FLAGS_workload == "documents") events.Print("events");
  return report.good > 0 ? 0 : 1;
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
  FLAGS_logtostderr = true;
  google::InitGoogleLogging(argv[0]);
  gflags::ParseCommandLineFlags(&argc, &argv, true);
  return bench::Main();
}
