// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/json.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/utf8.h"
#include "nlohmann/json.hpp"

namespace nacos {
namespace {

class TreeBuilder final : public nlohmann::json_sax<nlohmann::json> {
 public:
  bool null() override { return Add("", Json::Kind::kNull); }
  bool boolean(bool value) override { return Add(value ? "true" : "false"); }
  bool number_integer(int64_t value) override { return Add(std::to_string(value)); }
  bool number_unsigned(uint64_t value) override { return Add(std::to_string(value)); }
  bool number_float(double, const std::string& text) override { return Add(text); }
  bool string(std::string& text) override { return Add(std::move(text)); }
  bool binary(binary_t&) override { return false; }
  bool start_object(size_t) override { return Open(Json::Kind::kObject); }
  bool start_array(size_t) override { return Open(Json::Kind::kList); }
  bool end_object() override { return Close(); }
  bool end_array() override { return Close(); }
  bool key(std::string& name) override {
    name_ = std::move(name);
    return true;
  }
  bool parse_error(size_t position, const std::string&,
                   const nlohmann::detail::exception&) override {
    error_ = absl::StrCat("the JSON is not valid at byte ", position);
    return false;
  }

  const std::string& error() const { return error_; }
  Json Take() { return std::move(top_.children.front()); }

 private:
  bool Add(std::string text, Json::Kind kind = Json::Kind::kText) {
    open_.back()->children.push_back({std::exchange(name_, {}), std::move(text), {}, kind});
    return ++values_ <= Json::kValuesMax;
  }
  bool Open(Json::Kind kind) {
    if (!Add("", kind)) return false;
    open_.push_back(&open_.back()->children.back());
    return open_.size() <= Json::kDepthMax + 1;
  }
  bool Close() {
    open_.pop_back();
    return true;
  }

  Json top_;
  std::vector<Json*> open_ = {&top_};
  std::string name_;
  size_t values_ = 0;
  std::string error_ = "the JSON has more than 100000 values, or more than 16 levels";
};

bool IsPlain(std::string_view text) {
  const auto is_special = [](char byte) -> uint8_t {
    return static_cast<uint8_t>(static_cast<uint8_t>(byte - ' ') > '~' - ' ') |
           static_cast<uint8_t>(byte == '"') | static_cast<uint8_t>(byte == '\\');
  };
  // A block of fixed size without branches becomes vector instructions.
  constexpr size_t kBlock = 64;
  uint8_t found = 0;
  for (; found == 0 && text.size() >= kBlock; text.remove_prefix(kBlock)) {
    for (size_t i = 0; i < kBlock; ++i) found |= is_special(text[i]);
  }
  return found == 0 && std::ranges::none_of(text, is_special);
}

void AppendText(std::string_view text, std::string* json) {
  if (IsPlain(text)) {
    ((*json += '"') += text) += '"';
    return;
  }
  *json += nlohmann::json(base::AsUtf8(text)).dump();
}

}  // namespace

absl::StatusOr<Json> Json::Parse(std::string_view text) {
  TreeBuilder builder;
  if (!nlohmann::json::sax_parse(text, &builder)) {
    return absl::InvalidArgumentError(builder.error());
  }
  return builder.Take();
}

const Json& Json::operator[](std::string_view field) const {
  static const Json* const kEmpty = new Json();
  const auto found = std::find_if(children.begin(), children.end(),
                                  [field](const Json& child) { return child.name == field; });
  return found == children.end() ? *kEmpty : *found;
}

size_t Json::Bytes() const {
  size_t bytes = name.size() + text.size() + children.capacity() * sizeof(Json);
  for (const Json& child : children) bytes += child.Bytes();
  return bytes;
}

bool FlagOf(const std::string& text, bool missing) {
  const auto is = [&text](const char* word) { return absl::EqualsIgnoreCase(text, word); };
  return text.empty() ? missing : !(is("false") || is("0") || is("no") || is("off"));
}

std::string JsonText(std::string_view text) {
  std::string json;
  AppendText(text, &json);
  return json;
}

std::string JsonList(const std::vector<std::string>& values) {
  return absl::StrCat("[", absl::StrJoin(values, ","), "]");
}

JsonObject& JsonObject::Raw(std::string_view name, std::string_view value) {
  // Room for the short fields that follow, so that a long value is not copied again.
  constexpr size_t kSpareBytes = 192;
  if (const size_t needed = fields_.size() + name.size() + value.size();
      needed + 4 > fields_.capacity())
    fields_.reserve(needed + kSpareBytes);
  fields_ += fields_.empty() ? '{' : ',';
  AppendText(name, &fields_);
  (fields_ += ':') += value;
  return *this;
}

std::string JsonObject::Finish() {
  return fields_.empty() ? "{}" : std::exchange(fields_, {}) + "}";
}

}  // namespace nacos
