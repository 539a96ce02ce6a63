// SPDX-License-Identifier: Apache-2.0

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <iostream>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "base/age/keys.h"
#include "base/random.h"
#include "base/status.h"
#include "base/time.h"
#include "base/utf8.h"
#include "client/ctl/applications/installer.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/past.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/flags.h"
#include "client/ctl/secrets/recipients.h"
#include "client/ctl/text.h"
#include "client/subscription.h"

namespace client {
namespace {

absl::StatusOr<KeysAtMoment> ReadCurrent(const Client& client, const std::string& prefix) {
  RETURN_IF_ERROR(FindClusterInCharge(client, prefix));
  absl::StatusOr<KeysAtMoment> keys = ReadPrefix(client, prefix, std::nullopt);
  if (!absl::IsResourceExhausted(keys.status())) return keys;
  // Under a rate limit, FindClusterInCharge may use up the only allowed request each time.
  absl::SleepFor(absl::Seconds(1));
  return ReadPrefix(client, prefix, std::nullopt);
}

absl::StatusOr<bool> HasSecret(const Client& client, const std::vector<std::string>& keys) {
  ASSIGN_OR_RETURN(const RecipientsByKey secrets, AskRecipients(client, keys));
  return !secrets.empty();
}

// The loop of `datumctl sync`. It passes each revision of the prefix to the installer. It uses one
// member at a time, and moves to the next member after a failure.
class SyncLoop {
 public:
  SyncLoop(const Options& options, std::string prefix, Installer* installer)
      : options_(options), prefix_(std::move(prefix)), installer_(*installer) {}

  int Run() {
    const EndSignals signals([this] { stops_ = true; });
    const size_t members = options_.endpoints.size();
    for (size_t turn = random_.Below(members); !stops_; ++turn) {
      const std::string& endpoint = options_.endpoints[turn % members];
      const absl::Status ended = Follow(endpoint);
      if (ended.ok()) break;
      // A wrong password or a missing right ends the command, but only before the first good read.
      if (!has_read_ && (absl::IsInvalidArgument(ended) || absl::IsPermissionDenied(ended))) {
        return Fail(ended, kFailed);
      }
      WarnOnce(endpoint, ended);
      // Applications must not all come back at the same moment.
      const size_t rounds = std::min<size_t>(++failures_ / members, 5);
      // No member answers, so an abort of the rollout could not arrive. Leave the trial.
      if (failures_ > members && !installer_.is_trial_written()) installer_.LeaveTrial();
      absl::SleepFor(absl::Milliseconds(random_.Below(uint64_t{50} << rounds)));
    }
    installer_.LeaveTrial();
    return kDone;
  }

 private:
  // Returns OK after a signal.
  absl::Status Follow(const std::string& endpoint) {
    // A new client also reads renewed certificates.
    Options options = options_;
    options.endpoints = {endpoint};
    options.rounds_max = 1;
    ASSIGN_OR_RETURN(const auto client, Client::Create(options));
    installer_.ForgetRevisions();
    installer_.set_has_secret(std::bind_front(HasSecret, std::cref(*client)));
    const absl::Cleanup forget_client = [&] { installer_.set_has_secret(nullptr); };
    std::unique_ptr<Subscription> subscription;
    while (!stops_) {
      // Reset the errors of the output, because a named pipe may have got a new reader.
      std::cout.clear();
      std::cerr.clear();
      absl::StatusOr<KeysAtMoment> read = ReadWithinLimit(*client, subscription.get());
      if (stops_ && !read.ok()) break;
      ASSIGN_OR_RETURN(KeysAtMoment keys, std::move(read));
      has_read_ = true;
      const int64_t revision = keys.revision;
      if (installer_.NoteKeys(keys) && subscription != nullptr)
        subscription->Report(installer_.report());
      if (subscription == nullptr) {
        ASSIGN_OR_RETURN(subscription, Subscription::Open(*client, installer_.report(), revision));
      }
      // Block only after the first report, so that a wait does not take this application for dead.
      if (installer_.AwaitKilledRun([&] { return stops_.load(); })) continue;
      installer_.Take(std::move(keys), [&] { return stops_ || subscription->HasTrialOrEnd(); });
      subscription->Report(installer_.report());
      for (bool changed = false; !changed && !stops_ && !installer_.WantsRetry();) {
        ASSIGN_OR_RETURN(changed, subscription->AwaitChange(revision, absl::Milliseconds(250)));
        if (std::exchange(failures_, 0) > 0) std::cerr << "Connected to " << endpoint << "\n";
        causes_.clear();
        changed |= FailsHealthCheck(subscription.get());
      }
      PassOnTrial(subscription.get());
    }
    if (subscription != nullptr) subscription->SayStop();
    return absl::OkStatus();
  }

  // Retries on the same member under a rate limit, which a fleet hits because it reads all at once.
  // An application that left its member for that would count as dead.
  absl::StatusOr<KeysAtMoment> ReadWithinLimit(const Client& client, Subscription* subscription) {
    constexpr int kTries = 60;
    absl::StatusOr<KeysAtMoment> keys = ReadCurrent(client, prefix_);
    for (int tries = 0; !keys.ok() && subscription != nullptr && !stops_; ++tries) {
      PassOnTrial(subscription);
      if (tries == kTries || !IsOverRequestLimit(keys.status())) break;
      if (!FailsHealthCheck(subscription)) installer_.LeaveEndedTrial();
      RETURN_IF_ERROR(
          subscription->AwaitChange(INT64_MAX, absl::Milliseconds(500 + random_.Below(1000)))
              .status());
      keys = ReadPrefix(client, prefix_, std::nullopt);
    }
    return keys;
  }

  // Runs the check if it is due, and leaves the trial if it fails.
  bool FailsHealthCheck(Subscription* subscription) {
    if (stops_ || !installer_.CheckHealth()) return false;
    // The check may have failed only because the program is stopping too, so do not report it.
    if (stops_) return false;
    subscription->Report(installer_.report());
    if (installer_.report().trial_failure().empty()) return false;
    installer_.LeaveTrial();
    return true;
  }

  void PassOnTrial(Subscription* subscription) {
    if (auto trial = subscription->TakeTrial()) {
      installer_.SetTrial(*std::move(trial));
      // Report the rollout first, because the user's commands may hang with the trial's values.
      subscription->Report(installer_.report());
    }
  }

  void WarnOnce(const std::string& endpoint, const absl::Status& ended) {
    constexpr size_t kCausesMax = 100;
    const std::string text(ended.message());
    std::string cause = text;
    std::erase_if(cause, absl::ascii_isdigit);
    if (causes_.size() == kCausesMax) causes_.clear();
    if (!causes_.insert(endpoint + cause).second) return;
    std::cerr << "Warning: " << (absl::StrContains(text, endpoint) ? "" : endpoint + ": ")
              << base::Printable(text) << ". The files stay\n";
  }

  const Options& options_;
  const std::string prefix_;
  Installer& installer_;
  base::Random random_{base::EntropySeed()};
  std::atomic<bool> stops_ = false;
  bool has_read_ = false;
  // Both count from the last connection that has worked.
  size_t failures_ = 0;
  std::set<std::string> causes_;
};

// An ignored signal, as under nohup, stays ignored.
void HandleUnlessIgnored(int number, void (*handler)(int)) {
  if (std::signal(number, SIG_IGN) != SIG_IGN) std::signal(number, handler);
}

// While this lives, SIGHUP and SIGQUIT stop the loop, which leaves its trial. The signal then ends
// the process.
class DelayedSignals {
 public:
  DelayedSignals() {
    // The first process of a container ignores these signals.
    if (getpid() == 1) return;
    Handle([](int number) {
      caught = number;
      kill(getpid(), SIGTERM);
    });
  }
  ~DelayedSignals() {
    Handle(SIG_DFL);
    if (caught != 0) std::raise(caught);
  }

 private:
  static void Handle(void (*handler)(int)) {
    for (const int number : {SIGHUP, SIGQUIT}) HandleUnlessIgnored(number, handler);
  }

  static inline std::atomic<int> caught = 0;
};

Exit RunSync(Command* command, const SyncArguments& wanted) {
  const Arguments& arguments = command->arguments;
  const std::string prefix = FolderPrefix(arguments.keys.prefix.value_or(""));
  if (prefix.empty()) return RefuseEmptyPrefix();
  if (prefix == "/") {
    RETURN_IF_ERROR(Confirm(arguments, {"the prefix \"/\" is the top of the store"}, Asks::kNever));
  }
  RETURN_IF_ERROR(age::ReadIdentities(wanted.identity_file).status());
  ASSIGN_OR_RETURN(const auto folder, SyncedFolder::Open(arguments.keys.folder.value_or(""),
                                                         !wanted.identity_file.empty()));
  // A file beyond `ulimit -f` must cause a refusal, and not end the process. This uses an empty
  // handler, because the user's commands would inherit SIG_IGN.
  std::signal(SIGXFSZ, [](int) {});
  // A closed pipe must not end the process, which would leave the files of a trial in place.
  if (!wanted.once) HandleUnlessIgnored(SIGPIPE, [](int) {});
  const auto delayed = wanted.once ? nullptr : std::make_unique<DelayedSignals>();
  const base::SystemClock clock;
  Installer installer(wanted, prefix, folder.get(), &clock);
  if (wanted.once || folder->HasTrial()) installer.AwaitKilledRun([] { return false; });
  installer.LeaveTrial();
  if (!wanted.once) return SyncLoop(arguments.options, prefix, &installer).Run();
  ASSIGN_OR_RETURN(auto keys, ReadCurrent(*command->client, prefix));
  installer.set_has_secret(std::bind_front(HasSecret, std::cref(*command->client)));
  installer.Take(std::move(keys));
  return installer.report().refused_revision() == 0 ? kDone : kFailed;
}

}  // namespace

void AddSync(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<SyncArguments>();
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app =
      AddVerb(parent, "sync", "Keeps a folder at the newest good revision. Only for Datum",
              {With(RunSync, wanted), kTakesSignals | kCautious}, arguments);
  AddText(app, "folder", &keys->folder, "becomes a link to the files. It must be new or empty")
      ->required();
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys")->required();
  app->add_option("--check", wanted->check, "a shell command that must accept the new files");
  app->add_option("--reload", wanted->reload, "a shell command that runs after each switch");
  app->add_option("--health", wanted->health,
                  "a shell command that runs each second during a rollout, and can fail it")
      ->check(CheckNotBlank);
  AddDuration(app, "--exec-timeout", &wanted->timeout, "the time limit of each of these commands");
  app->add_option("--name", wanted->name,
                  "the name in reports (default: sync@HOST, or sync-HASH@HOST with --health)");
  const auto check_label = [](const std::string& text) {
    return text.find('=') == text.npos ? "a label is like zone=a" : "";
  };
  app->add_option("--label", wanted->labels, "for the stages of rollouts")
      ->type_name("NAME=VALUE")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->check(CheckShortText)
      ->check(check_label);
  AddIdentityFile(app, &wanted->identity_file);
  app->get_option("--identity-file")->check(CheckNotBlank);
  app->add_flag("--once", wanted->once, "end after the present revision");
  AddNote(app,
          "The commands get the folder with the new files in DATUM_DIR, and their revision in\n"
          "DATUM_REVISION. If one fails, the last good files stay, and its output is reported.");
  app->callback([=] { arguments->traits &= wanted->once ? ~kTakesSignals : ~0; });
  AddExamples(app, {"sync /etc/nginx/sites --prefix /nginx/ --reload 'nginx -s reload'"});
}

}  // namespace client
