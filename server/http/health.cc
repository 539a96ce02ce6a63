// SPDX-License-Identifier: Apache-2.0

#include "server/http/health.h"

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/http/json_messages.h"
#include "server/http/query.h"
#include "server/http/respond.h"

namespace server {
namespace {

// The timeout of a read, as in etcd. A probe with a longer timeout gets the reason of a failure.
constexpr base::Duration kReadTimeout = std::chrono::seconds(7);
constexpr std::string_view kLivePath = "/livez";
constexpr std::string_view kReadyPath = "/readyz";

void RespondHealth(rpc::HttpExchange* exchange, const std::string& reason) {
  if (reason.empty()) return RespondText(exchange, 200, R"({"health":"true","reason":""})");
  RespondText(exchange, 503,
              absl::StrCat(R"({"health":"false","reason":)", JsonString(reason), "}\n"));
}

std::string TextOf(const absl::Status& status) {
  return std::string(status.message().data(), status.message().size());
}

// The checks of one request. It responds when the last one has ended.
class Probe {
 public:
  Probe(std::shared_ptr<rpc::HttpExchange> exchange, std::vector<std::string> names)
      : exchange_(std::move(exchange)),
        names_(std::move(names)),
        results_(names_.size()),
        pending_(names_.size()) {}

  // `check` is a place in `names`.
  void Ended(size_t check, absl::Status result) {
    {
      std::lock_guard lock(mutex_);
      results_[check] = std::move(result);
      if (--pending_ > 0) return;
    }
    Respond();
  }

  void Respond() const {
    bool good = true;
    std::string lines;
    for (size_t i = 0; i < names_.size(); ++i) {
      if (results_[i].ok()) {
        absl::StrAppend(&lines, "[+]", names_[i], " ok\n");
      } else {
        good = false;
        absl::StrAppend(&lines, "[-]", names_[i], " failed: ", TextOf(results_[i]), "\n");
      }
    }
    if (!good) return RespondText(exchange_.get(), 503, lines + "\n");
    const bool verbose = Has(ParseQuery(exchange_->request().query), "verbose");
    RespondText(exchange_.get(), 200, verbose ? lines + "ok\n" : "ok\n");
  }

 private:
  const std::shared_ptr<rpc::HttpExchange> exchange_;
  const std::vector<std::string> names_;
  std::mutex mutex_;
  std::vector<absl::Status> results_;
  size_t pending_;
};

}  // namespace

HealthHandlers::HealthHandlers(HealthSources sources)
    : sources_(std::move(sources)),
      live_({{"serializable_read",
              [this](auto done) { sources_.serializable_read(kReadTimeout, std::move(done)); }}}),
      ready_({{"data_corruption",
               [this](const auto& done) {
                 done(sources_.corrupt_alarm() ? absl::DataLossError("alarm activated: CORRUPT")
                                               : absl::OkStatus());
               }},
              {"serializable_read",
               [this](auto done) {
                 const absl::Status state = sources_.has_state();
                 if (!state.ok()) return done(state);
                 sources_.serializable_read(kReadTimeout, std::move(done));
               }},
              {"linearizable_read",
               [this](auto done) { sources_.linearizable_read(kReadTimeout, std::move(done)); }},
              {"non_learner",
               [this](const auto& done) {
                 done(sources_.is_learner()
                          ? absl::FailedPreconditionError("not supported for learner")
                          : absl::OkStatus());
               }},
              // Without this check a rolling restart would stop the next member too early, and the
              // cluster could lose its quorum. etcd has no such check.
              {"voting", [this](const auto& done) { done(sources_.voting()); }}}) {
  for (const NamedCheck& check : live_) records_[&check];
  for (const NamedCheck& check : ready_) records_[&check];
}

std::unique_ptr<rpc::StreamHandler> HealthHandlers::Health(
    std::shared_ptr<rpc::HttpExchange> exchange) const {
  const Query query = ParseQuery(exchange->request().query);
  const bool serializable = Has(query, "serializable", "true");
  std::string reason;
  if (!Has(query, "exclude", "NOSPACE") && sources_.no_space_alarm()) {
    reason = "ALARM NOSPACE";
  } else if (!Has(query, "exclude", "CORRUPT") && sources_.corrupt_alarm()) {
    reason = "ALARM CORRUPT";
  } else if (!serializable && !sources_.has_leader()) {
    reason = "RAFT NO LEADER";
  }
  if (!reason.empty()) {
    failures_.Add();
    RespondHealth(exchange.get(), reason);
    return IgnoreBody();
  }
  const HealthSources::Read& read =
      serializable ? sources_.serializable_read : sources_.linearizable_read;
  read(kReadTimeout, [this, exchange, serializable](const absl::Status& status) {
    std::string failure = status.ok() ? "" : absl::StrCat("RANGE ERROR:", TextOf(status));
    // Older scripts wait for this probe before they stop the next member.
    if (status.ok() && !serializable && !sources_.voting().ok()) failure = "NOT VOTING YET";
    (failure.empty() ? successes_ : failures_).Add();
    RespondHealth(exchange.get(), failure);
  });
  return IgnoreBody();
}

std::unique_ptr<rpc::StreamHandler> HealthHandlers::Version(
    std::shared_ptr<rpc::HttpExchange> exchange) const {
  const Versions versions = sources_.versions();
  Respond(exchange.get(), 200, {{"content-type", kJsonType}},
          absl::StrCat(R"({"etcdserver":")", versions.server, R"(","etcdcluster":")",
                       versions.cluster, R"(","storage":")", versions.storage, R"("})"));
  return IgnoreBody();
}

std::unique_ptr<rpc::StreamHandler> HealthHandlers::Checks(
    std::shared_ptr<rpc::HttpExchange> exchange) const {
  const std::string_view path = exchange->request().path;
  const std::string_view parent = path.starts_with(kLivePath) ? kLivePath : kReadyPath;
  // "/readyz/<name>" runs only that check.
  const std::string_view only = path.substr(std::min(path.size(), parent.size() + 1));
  const Query query = ParseQuery(exchange->request().query);
  if (Has(query, "rollout", "true") && sources_.waits_for_restarts()) {
    RespondText(exchange.get(), 200, "waits for other members to restart\n");
    return IgnoreBody();
  }
  std::vector<const NamedCheck*> checks;
  std::vector<std::string> names;
  for (const NamedCheck& check : parent == kLivePath ? live_ : ready_) {
    if (only.empty() ? Has(query, "exclude", check.name) : check.name != only) continue;
    checks.push_back(&check);
    names.push_back(check.name);
  }
  const auto probe = std::make_shared<Probe>(std::move(exchange), std::move(names));
  if (checks.empty()) probe->Respond();
  for (size_t i = 0; i < checks.size(); ++i) {
    checks[i]->run([probe, i, &record = records_.at(checks[i])](absl::Status result) {
      record.passed = result.ok();
      (result.ok() ? record.successes : record.failures).Add();
      probe->Ended(i, std::move(result));
    });
  }
  return IgnoreBody();
}

std::vector<HealthHandlers::CheckResults> HealthHandlers::check_results() const {
  std::vector<CheckResults> results;
  AddResults("livez", live_, &results);
  AddResults("readyz", ready_, &results);
  return results;
}

void HealthHandlers::AddResults(const std::string& type, const std::vector<NamedCheck>& checks,
                                std::vector<CheckResults>* results) const {
  for (const NamedCheck& check : checks) {
    const Record& record = records_.at(&check);
    const bool passed = record.passed;
    CheckResults& result = results->emplace_back(
        CheckResults{type, check.name, record.successes.total(), record.failures.total(), {}});
    if (result.successes + result.failures > 0) result.passed = passed;
  }
}

std::vector<std::string> HealthHandlers::CheckPaths() const {
  std::vector<std::string> paths = {std::string(kLivePath), std::string(kReadyPath)};
  for (const NamedCheck& check : live_) paths.push_back(absl::StrCat("/livez/", check.name));
  for (const NamedCheck& check : ready_) paths.push_back(absl::StrCat("/readyz/", check.name));
  return paths;
}

}  // namespace server
