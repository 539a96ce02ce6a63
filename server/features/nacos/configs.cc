// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/configs.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/utf8.h"
#include "proto/etcd/rpc.pb.h"

namespace nacos {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

// Listeners keep the addresses of a beta in memory.
constexpr size_t kBetaIpsBytesMax = 4096;
constexpr int kAttemptsThatCompareMeta = 4;

// Clients may name themselves by a host name. A range or a wrong separator would match nobody.
absl::Status CheckBetaIps(const std::string& ips) {
  if (ips.size() > kBetaIpsBytesMax) {
    return absl::InvalidArgumentError("Param 'betaIps' is illegal, it has more than 4096 bytes");
  }
  const auto is_legal = [](char byte) {
    return absl::ascii_isalnum(byte) || absl::StrContains("_-.:%[]", byte);
  };
  const auto is_address = [&](absl::string_view ip) {
    return std::ranges::all_of(absl::StripAsciiWhitespace(ip), is_legal);
  };
  const std::vector<absl::string_view> list = absl::StrSplit(ips, ',', absl::SkipWhitespace());
  if (!list.empty() && std::ranges::all_of(list, is_address)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "Param 'betaIps' is illegal, it needs single addresses with commas between them");
}

absl::Status Check(const Publication& publication, size_t bytes_max) {
  RETURN_IF_ERROR(publication.id.Check());
  if (!publication.tag.empty()) RETURN_IF_ERROR(CheckName("tag", publication.tag, kTagBytesMax));
  if (!publication.beta_ips.empty()) RETURN_IF_ERROR(CheckBetaIps(publication.beta_ips));
  if (absl::StripAsciiWhitespace(publication.content).empty()) {
    return absl::InvalidArgumentError("content is blank : ");
  }
  if (publication.content.size() > bytes_max) {
    return absl::InvalidArgumentError(absl::StrCat("the content has ", publication.content.size(),
                                                   " bytes, and --max-request-bytes is ", bytes_max,
                                                   ": request is too large"));
  }
  return base::IsUtf8(publication.content) ? absl::OkStatus()
                                           : absl::InvalidArgumentError("the content is not UTF-8");
}

void AddPut(const std::string& key, std::string value, TxnRequest* txn) {
  etcdserverpb::PutRequest* const put = txn->add_success()->mutable_request_put();
  put->set_key(key);
  put->set_value(std::move(value));
}

// A publish without a compare-and-set usually leaves the metadata as they are. So its first attempt
// assumes that, and needs no read.
class Publisher : public std::enable_shared_from_this<Publisher> {
 public:
  Publisher(const Client& client, Publication publication, StatusDone done)
      : client_(client.shared_from_this()),
        wanted_(std::move(publication)),
        key_(wanted_.id.Key()),
        suffix_(!wanted_.beta_ips.empty() ? kBetaSuffix
                : !wanted_.tag.empty()    ? kTagSuffix + wanted_.tag
                                          : ""),
        done_(std::move(done)) {}

  void Start() {
    if (!wanted_.cas_md5.empty()) return ReadAndWrite();
    TxnRequest txn;
    if (suffix_.empty()) RequireSameMeta(&txn);
    Write(std::move(txn));
  }

 private:
  void RequireSameMeta(TxnRequest* txn) const {
    std::string meta = wanted_.meta.Encode();
    if (meta.empty()) return RequireRevision(key_ + kMetaSuffix, 0, txn);
    Compare* const compare = txn->add_compare();
    compare->set_key(key_ + kMetaSuffix);
    compare->set_target(Compare::VALUE);
    compare->set_value(std::move(meta));
  }

  void ReadAndWrite() {
    ReadConfig(*client_, wanted_.id,
               [self = shared_from_this()](const absl::StatusOr<StoredRef>& stored) {
                 if (!stored.ok()) return self->done_(stored.status());
                 self->WriteOver(**stored);
               });
  }

  void WriteOver(const Stored& stored) {
    TxnRequest txn;
    if (!wanted_.cas_md5.empty()) {
      const Release* const present = stored.Find(suffix_);
      if (present != nullptr && !present->md5.empty() && present->md5 != wanted_.cas_md5) {
        return done_(absl::AbortedError("Cas publish fail, server md5 may have changed."));
      }
      RequireRevision(key_ + suffix_, present == nullptr ? 0 : present->revision, &txn);
    }
    if (suffix_.empty()) AddMeta(stored, &txn);
    Write(std::move(txn));
  }

  void AddMeta(const Stored& stored, TxnRequest* txn) const {
    // As in Nacos, a publish keeps the application and tags that it omits, and clears other fields.
    Meta meta = wanted_.meta;
    if (meta.app_name.empty() && !wanted_.names_application) meta.app_name = stored.meta.app_name;
    if (meta.tags.empty() && !wanted_.names_tags) meta.tags = stored.meta.tags;
    const std::string key = key_ + kMetaSuffix;
    std::string encoded = meta.Encode();
    // A plain publish must not fail because of other writers. So later attempts stop comparing, and
    // keep the application and tags as they were just read, as Nacos always does.
    if (attempts_ < kAttemptsThatCompareMeta) {
      RequireRevision(key, stored.meta_revision, txn);
      if (encoded == stored.meta.Encode()) return;
    }
    if (!encoded.empty()) return AddPut(key, std::move(encoded), txn);
    txn->add_success()->mutable_request_delete_range()->set_key(key);
  }

  void Write(TxnRequest txn) {
    AddPut(key_ + suffix_,
           suffix_.empty() ? wanted_.content : Gray{wanted_.content, wanted_.beta_ips}.Encode(),
           &txn);
    client_->Call<TxnResponse>(
        kTxnMethod, txn, [self = shared_from_this()](const absl::StatusOr<TxnResponse>& response) {
          if (!response.ok() || response->succeeded()) return self->done_(response.status());
          if (++self->attempts_ < kAttemptsMax) return self->ReadAndWrite();
          self->done_(absl::AbortedError("datum: others keep changing this configuration"));
        });
  }

  const std::shared_ptr<const Client> client_;
  const Publication wanted_;
  const std::string key_;
  const std::string suffix_;
  const StatusDone done_;
  int attempts_ = 0;
};

}  // namespace

void RequireRevision(const std::string& key, int64_t revision, TxnRequest* txn) {
  Compare* const compare = txn->add_compare();
  compare->set_key(key);
  compare->set_target(Compare::MOD);
  compare->set_mod_revision(revision);
}

Publication Publication::Of(ConfigId id, std::string content, std::string cas_md5,
                            const std::function<std::string(const char* name)>& field) {
  return {.id = std::move(id),
          .content = std::move(content),
          .cas_md5 = std::move(cas_md5),
          .meta = {.type = field("type"),
                   .app_name = field("appName"),
                   .description = field("desc"),
                   .tags = field(field("config_tags").empty() ? "configTags" : "config_tags"),
                   .use = field("use"),
                   .effect = field("effect"),
                   .schema = field("schema"),
                   .encrypted_data_key = field("encryptedDataKey")},
          .beta_ips = field("betaIps"),
          .tag = field("tag")};
}

absl::Status CheckNoGrayRule(const std::function<std::string(const char* name)>& field) {
  if (field("grayName").empty() && field("grayRuleExp").empty()) return absl::OkStatus();
  return absl::UnimplementedError("datum: custom gray rules are not served; use betaIps or tag");
}

void ReadConfig(const Client& client, const ConfigId& id, Client::Done<StoredRef> done) {
  client.backend().configs->Read(client, id, std::move(done));
}

void Publish(const Client& client, Publication publication, StatusDone done) {
  const absl::Status checked = Check(publication, client.backend().request_bytes_max);
  if (!checked.ok()) return done(checked);
  std::make_shared<Publisher>(client, std::move(publication), std::move(done))->Start();
}

void Remove(const Client& client, const ConfigId& id, const std::string& suffix,
            Client::Done<bool> done) {
  TxnRequest txn;
  txn.add_success()->mutable_request_delete_range()->set_key(id.Key() + suffix);
  if (suffix.empty()) {
    // Keys of other clients may lie between the content and its companions, such as "a copy".
    auto* const companions = txn.add_success()->mutable_request_delete_range();
    companions->set_key(id.Key() + kCompanionMark);
    companions->set_range_end(id.End());
  }
  client.Call<TxnResponse>(kTxnMethod, txn,
                           [done = std::move(done)](const absl::StatusOr<TxnResponse>& response) {
                             if (!response.ok()) return done(response.status());
                             done(response->responses(0).response_delete_range().deleted() > 0);
                           });
}

}  // namespace nacos
