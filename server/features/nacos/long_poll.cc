// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/long_poll.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace nacos {
namespace {

using std::chrono::milliseconds;

// The answer must arrive before the client gives up.
constexpr milliseconds kHeadStart(500);
constexpr milliseconds kWaitMin(10'000);
constexpr milliseconds kWaitMax(300'000);

std::string Encoded(const std::vector<Interest>& changed) {
  std::string text;
  for (const Interest& interest : changed) {
    const ConfigId id = IdOf(interest);
    absl::StrAppend(&text, id.data_id, "\2", id.group, id.tenant.empty() ? "" : "\2", id.tenant,
                    "\1");
  }
  return UrlEncoded(text);
}

class LongPoll final : public Listener, public std::enable_shared_from_this<LongPoll> {
 public:
  LongPoll(Listening* listening, std::shared_ptr<HttpRequest> request)
      : Listener({.peer = request->client().peer(),
                  .user_agent = request->Header("user-agent"),
                  .audience = AudienceOf(*request),
                  .account = request->client().account(),
                  .is_poll = true}),
        listening_(listening),
        request_(std::move(request)) {}

  void OnConfig(const Interest& changed) override { Answer(std::vector{changed}); }
  void OnEnd(const absl::Status& why) override {
    if (!why.ok()) return Answer(why);
    Answer(std::vector<Interest>());
  }

  // Only the first call counts. The client learns of later changes with its next poll.
  void Answer(const absl::StatusOr<std::vector<Interest>>& changed) {
    if (answered_.exchange(true)) return;
    listening_->Drop(shared_from_this());
    if (!changed.ok()) return request_->Answer(changed.status());
    const std::string encoded = Encoded(*changed);
    HttpAnswer answer = HttpAnswer::Text(encoded.empty() ? "" : encoded + "\n");
    answer.fields.emplace_back("Cache-Control", "no-cache,no-store");
    if (request_->Header("long-pulling-timeout").empty()) {
      answer.fields.emplace_back("Probe-Modify-Response-New", encoded);
      answer.body.clear();
    }
    request_->Answer(std::move(answer));
  }

 private:
  Listening* const listening_;
  const std::shared_ptr<HttpRequest> request_;
  std::atomic<bool> answered_ = false;
};

}  // namespace

absl::StatusOr<std::vector<Interest>> InterestsIn(const std::string& probe) {
  absl::Status invalid = absl::InvalidArgumentError("invalid probeModify");
  Interests interests;
  for (const absl::string_view line : absl::StrSplit(probe, '\1', absl::SkipEmpty())) {
    std::vector<std::string> words = absl::StrSplit(line, absl::MaxSplits('\2', 3));
    if (words.size() < 3) return invalid;
    words.resize(4);
    interests.Add({std::move(words[3]), std::move(words[1]), std::move(words[0])},
                  std::move(words[2]));
  }
  ASSIGN_OR_RETURN(std::vector<Interest> taken, interests.Take());
  if (taken.empty()) return invalid;
  return taken;
}

Audience AudienceOf(const HttpRequest& request) {
  std::string forwarded = request.Header("x-forwarded-for");
  if (forwarded.empty()) forwarded = request.Header("x-real-ip");
  const std::string first(absl::StripAsciiWhitespace(forwarded.substr(0, forwarded.find(','))));
  const std::string& tag = request["tag"];
  return {first.empty() ? request.client().address() : first,
          tag.empty() ? request.Header("vipserver-tag") : tag};
}

void Poll(Listening* listening, const std::shared_ptr<HttpRequest>& request) {
  const std::string& probe = (*request)["Listening-Configs"];
  // Nacos decodes it twice, and some clients rely on that. No name has a "%".
  const server::Query again =
      probe.find('%') == probe.npos ? server::Query() : server::ParseQuery("probe=" + probe);
  absl::StatusOr<std::vector<Interest>> interests =
      InterestsIn(again.size() == 1 ? again.front().second : probe);
  if (!interests.ok()) return request->Answer(interests.status());
  int32_t timeout_ms = 0;
  const bool waits = absl::SimpleAtoi(request->Header("long-pulling-timeout"), &timeout_ms) &&
                     request->Header("long-pulling-timeout-no-hangup") != "true";
  const base::TimePoint until =
      request->client().backend().clock->Now() +
      std::clamp(milliseconds(timeout_ms) - kHeadStart, kWaitMin, kWaitMax);
  const auto poll = std::make_shared<LongPoll>(listening, request);
  request->exchange().WhenCancelled([weak = std::weak_ptr(poll)] {
    if (const auto gone = weak.lock()) gone->OnEnd(absl::OkStatus());
  });
  listening->Listen(request->client(), poll, *std::move(interests), until,
                    [poll, request, waits](const absl::StatusOr<std::vector<Interest>>& changed) {
                      if (!changed.ok() || !changed->empty() || !waits)
                        return poll->Answer(changed);
                      request->Shrink();
                    });
}

}  // namespace nacos
