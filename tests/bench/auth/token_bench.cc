// SPDX-License-Identifier: Apache-2.0
//
// Measures the CPU time that one thread needs to find the user of a request from its token.
//
//   ./bazelw run //tests/bench/auth:token_bench
//
// The first use of a token checks its signature. Later uses must take less than 500 ns, or the exit
// code is 1. With several tokens, each request has another one than the request before.

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <string>
#include <vector>

#include "base/time.h"
#include "glog/logging.h"
#include "server/auth/authenticator.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

constexpr double kCheckNsMax = 500;
constexpr int kChecksPerRound = 200'000;
constexpr int kRounds = 7;

double CpuNs() {
  timespec time = {};
  PCHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0);
  return time.tv_sec * 1e9 + time.tv_nsec;
}

// Returns the path of a new file.
std::string WriteRsaKey() {
  std::string path = std::filesystem::temp_directory_path() / "token_bench.XXXXXX";
  FILE* const file = fdopen(mkstemp(path.data()), "w");
  PCHECK(file != nullptr);
  EVP_PKEY* const key = EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", size_t{2048});
  CHECK_EQ(PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr), 1);
  EVP_PKEY_free(key);
  std::fclose(file);
  return path;
}

// Returns the mean time of a check. The guard calls the same function once for each request.
double CheckNs(const Authenticator& authenticator, const std::vector<LoneCall>& calls, int passes) {
  const double began = CpuNs();
  for (int pass = 0; pass < passes; ++pass) {
    for (const LoneCall& call : calls) {
      const auto caller = authenticator.CallerIfKnown(call);
      CHECK(caller.has_value() && caller->ok() && !(*caller)->user.empty());
    }
  }
  return (CpuNs() - began) / passes / calls.size();
}

// Prints one line. Returns the median of the rounds. `flag`: the value of --auth-token.
double Measure(const char* name, const std::string& flag, int token_count) {
  GuardedMember member;
  member.Enable();
  const auto tokens = OpenTokens(flag, std::chrono::seconds(300)).value();
  const base::SystemClock clock;
  const Authenticator authenticator({.tokens = tokens}, &member.state, &clock,
                                    GuardedMember::RunNow);
  std::vector<LoneCall> calls(token_count);
  // Tokens of one user differ only if their times differ.
  int64_t issued_at = time(nullptr);
  for (LoneCall& call : calls) {
    call.metadata["token"] =
        tokens
            ->Issue("root",
                    {*member.state.auth(), member.state.applied_index().value(), issued_at++})
            .value();
  }
  const double first_ns = CheckNs(authenticator, calls, /*passes=*/1);
  std::vector<double> rounds(kRounds);
  for (double& round : rounds) round = CheckNs(authenticator, calls, kChecksPerRound / token_count);
  std::sort(rounds.begin(), rounds.end());
  const double median = rounds[kRounds / 2];
  std::printf("%-9s %5d tokens: first use %7.0f ns, later uses %4.0f ns (%.0f to %.0f)\n", name,
              token_count, first_ns, median, rounds.front(), rounds.back());
  return median;
}

}  // namespace
}  // namespace server

int main() {
  const std::string key = server::WriteRsaKey();
  const std::string jwt = "jwt,sign-method=RS256,priv-key=" + key;
  double slowest_ns = 0;
  for (const int token_count : {1, 100, 1000}) {
    slowest_ns = std::max({slowest_ns, server::Measure("simple", "simple", token_count),
                           server::Measure("JWT RS256", jwt, token_count)});
  }
  std::filesystem::remove(key);
  return slowest_ns < server::kCheckNsMax ? 0 : 1;
}
