// SPDX-License-Identifier: Apache-2.0
//
// The load generator of tools/dev bench. Each client repeats calls of etcd's API. All clients run
// on one thread.
//
// Prints one line of JSON. The exit code is 1 if a connection broke or no call succeeded.

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <string>
#include <vector>

#include "base/random.h"
#include "gflags/gflags.h"
#include "glog/logging.h"
#include "tests/bench/connections.h"
#include "tests/bench/messages.h"
#include "tests/bench/report.h"
#include "tests/bench/streams.h"

DEFINE_string(endpoints, "127.0.0.1:2379", "the members, as host:port, separated by commas");
DEFINE_string(
    workload, "put",
    "fill (each key once), put, range, range-serializable, mix (90 % range, 10 % put), "
    "page (500 keys), count (all keys from a random one), watch (all clients watch one key; "
    "counts events) or keep-alive (each client renews its lease)");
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
  uint64_t in_flight_ = 0;
  Report report_;
};

void Load::Begin(uint32_t caller) {
  ++report_.all;
  ++in_flight_;
  begun_at_[caller] = Clock::now();
  if (FLAGS_workload == "fill") {
    return connections_.Of(caller).Call(txn_path_, caller,
                                        FillRequest(put_, report_.all - 1, &random_));
  }
  ranges_[caller] = range_percent_ > 0 && random_.Below(100) < range_percent_;
  const PreparedRequest& request = ranges_[caller] ? range_ : put_;
  connections_.Of(caller).Call(request.path(), caller,
                               request.ForKey(random_.Below(FLAGS_keys), &random_));
}

void Load::End(uint32_t caller, const CallResult& result) {
  --in_flight_;
  const auto now = Clock::now();
  if (window_.Contains(now)) {
    if (result.grpc_status != 0) {
      ++report_.failed;
      report_.last_failure = result.grpc_status;
    } else {
      ++report_.good;
      const bool has_value = FLAGS_workload == "count" || result.message_bytes >= FLAGS_value_size;
      if (ranges_[caller] && !has_value) ++report_.empty;
      report_.AddLatency(now - begun_at_[caller]);
    }
  }
  if (FLAGS_count != 0 ? report_.all < FLAGS_count : now < window_.end()) Begin(caller);
}

bool Load::Run() {
  const auto done = [this](uint32_t caller, const CallResult& result) { End(caller, result); };
  if (!connections_.Open(FLAGS_endpoints, FLAGS_connections, FLAGS_token, done, nullptr)) {
    return false;
  }
  const uint64_t clients =
      FLAGS_count == 0 ? FLAGS_clients : std::min<uint64_t>(FLAGS_clients, FLAGS_count);
  for (uint32_t caller = 0; caller < clients; ++caller) Begin(caller);
  const auto give_up = window_.end() + std::chrono::seconds(10);
  while (in_flight_ > 0 && Clock::now() < give_up) {
    window_.Tick();
    if (!connections_.Turn()) return false;
  }
  window_.Finish(&report_);
  if (FLAGS_count != 0) {
    report_.seconds = std::chrono::duration<double>(Clock::now() - window_.begin()).count();
  }
  report_.failed += in_flight_;
  return true;
}

int Main() {
  const std::vector<std::string> workloads = {"fill", "put",   "range", "range-serializable", "mix",
                                              "page", "count", "watch", "keep-alive"};
  if (std::find(workloads.begin(), workloads.end(), FLAGS_workload) == workloads.end() ||
      FLAGS_clients == 0 || FLAGS_connections == 0 || FLAGS_keys == 0) {
    std::fprintf(stderr, "load: --workload, --clients, --connections or --keys is not usable\n");
    return 2;
  }
  if (FLAGS_workload == "fill") FLAGS_count = (FLAGS_keys + FillKeys() - 1) / FillKeys();
  Report report;
  bool connected = false;
  if (FLAGS_workload == "watch" || FLAGS_workload == "keep-alive") {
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
