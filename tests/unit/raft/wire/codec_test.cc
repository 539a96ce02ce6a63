// SPDX-License-Identifier: Apache-2.0

#include "raft/wire/codec.h"

#include <cstring>
#include <set>

#include "base/crc32c.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "proto/raft_wire.pb.h"
#include "tests/unit/raft/wire/sample_messages.h"

namespace raft {
namespace {

// Returns a frame with this envelope. No member may be able to send such an envelope.
std::string Frame(const datum::raft::Envelope& envelope) {
  const std::string body = envelope.SerializeAsString();
  const uint32_t crc = base::Crc32c(body);
  std::string bytes(sizeof crc, '\0');
  std::memcpy(bytes.data(), &crc, sizeof crc);
  return bytes + body;
}

datum::raft::Envelope SomeEnvelope() {
  datum::raft::Envelope envelope;
  envelope.set_from(1);
  envelope.set_to(2);
  envelope.set_term(5);
  return envelope;
}

std::string Encoded(const Envelope& envelope) { return std::string(EncodeEnvelope(envelope)); }

TEST(CodecTest, LargeCommandsAreSentFromTheirOwnBuffers) {
  AppendEntries append;
  PublishForward forward;
  std::set<const char*> buffers;
  for (const size_t size : {5000, 0, 700, 100'000, 3000, 9}) {
    const std::string command(size, static_cast<char>(size));
    append.entries.push_back(std::make_shared<Entry>(Entry{.term = Term(1), .command = command}));
    forward.proposals.push_back({PublishId(size), command});
    if (size >= 3000)
      buffers.insert(
          {append.entries.back()->command.data(), forward.proposals.back().command.data()});
  }
  const auto send = [&](Message message) {
    const absl::Cord bytes =
        EncodeEnvelope({NodeId(1), NodeId(2), Term(1), Boot(1), std::move(message)});
    for (const auto chunk : bytes.Chunks()) buffers.erase(chunk.data());
    return DecodeEnvelope(std::string(bytes)).value().message;
  };
  const auto entries = std::get<AppendEntries>(send(append)).entries;
  const auto proposals = std::get<PublishForward>(send(std::move(forward))).proposals;
  EXPECT_TRUE(buffers.empty());
  for (size_t i = 0; i < append.entries.size(); ++i) {
    EXPECT_EQ(entries.at(i)->command, append.entries[i]->command);
    EXPECT_EQ(proposals.at(i).command, append.entries[i]->command);
  }
}

TEST(Codec, EveryMessageSurvivesEncodingAndDecoding) {
  std::set<size_t> kinds;
  for (const Envelope& envelope : SampleMessages()) {
    kinds.insert(envelope.message.index());
    const std::string bytes = Encoded(envelope);
    const absl::StatusOr<Envelope> decoded = DecodeEnvelope(bytes);
    ASSERT_TRUE(decoded.ok()) << MessageName(envelope.message) << ": " << decoded.status();
    EXPECT_EQ(decoded->from, envelope.from);
    EXPECT_EQ(decoded->to, envelope.to);
    EXPECT_EQ(decoded->term, envelope.term);
    EXPECT_EQ(decoded->boot, envelope.boot);
    EXPECT_EQ(Describe(decoded->message), Describe(envelope.message));
    // Describe omits some fields. So the encoded bytes are compared too.
    EXPECT_EQ(Encoded(*decoded), bytes);
  }
  EXPECT_EQ(kinds.size(), std::variant_size_v<Message>) << "a message without a sample";
}

TEST(Codec, EntriesKeepAllFields) {
  const Envelope envelope = SampleMessages()[4];
  const Envelope decoded = DecodeEnvelope(Encoded(envelope)).value();
  const auto& sent = std::get<AppendEntries>(envelope.message).entries;
  const auto& got = std::get<AppendEntries>(decoded.message).entries;
  ASSERT_EQ(got.size(), sent.size());
  for (size_t i = 0; i < sent.size(); ++i) {
    EXPECT_EQ(got[i]->position(), sent[i]->position());
    EXPECT_EQ(got[i]->kind, sent[i]->kind);
    EXPECT_EQ(got[i]->origin, sent[i]->origin);
    EXPECT_EQ(got[i]->publish_id, sent[i]->publish_id);
    EXPECT_EQ(got[i]->command, sent[i]->command);
  }
}

TEST(Codec, DetectsEachFlippedBit) {
  for (const Envelope& envelope : SampleMessages()) {
    const std::string bytes = Encoded(envelope);
    for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
      std::string flipped = bytes;
      flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
      EXPECT_TRUE(absl::IsDataLoss(DecodeEnvelope(flipped).status())) << "bit " << bit;
    }
  }
}

TEST(Codec, DetectsEachTruncation) {
  for (const Envelope& envelope : SampleMessages()) {
    const std::string bytes = Encoded(envelope);
    for (size_t length = 0; length < bytes.size(); ++length) {
      EXPECT_FALSE(DecodeEnvelope(bytes.substr(0, length)).ok()) << length;
    }
  }
}

// Any bytes can have a correct checksum. The decoder must refuse them, or return a message that can
// be encoded.
TEST(Codec, SurvivesGarbage) {
  base::Random random(1);
  const std::vector<Envelope> samples = SampleMessages();
  for (int round = 0; round < 20'000; ++round) {
    std::string body = Encoded(samples[random.Below(samples.size())]).substr(4);
    if (random.Chance(0.2)) {
      body.assign(random.Below(64), '\0');
      for (char& byte : body) byte = static_cast<char>(random.Below(256));
    } else {
      for (uint64_t changes = random.Between(1, 4); changes > 0 && !body.empty(); --changes) {
        body[random.Below(body.size())] = static_cast<char>(random.Below(256));
      }
    }
    const uint32_t crc = base::Crc32c(body);
    std::string bytes(sizeof crc, '\0');
    std::memcpy(bytes.data(), &crc, sizeof crc);
    const absl::StatusOr<Envelope> decoded = DecodeEnvelope(bytes + body);
    if (decoded.ok()) {
      EXPECT_TRUE(DecodeEnvelope(Encoded(*decoded)).ok());
    } else {
      EXPECT_TRUE(absl::IsInvalidArgument(decoded.status())) << decoded.status();
    }
  }
}

TEST(Codec, AnEnvelopeNeedsSenderReceiverAndMessage) {
  datum::raft::Envelope envelope = SomeEnvelope();
  EXPECT_TRUE(absl::IsInvalidArgument(DecodeEnvelope(Frame(envelope)).status()));  // no message
  envelope.mutable_heartbeat();
  EXPECT_TRUE(DecodeEnvelope(Frame(envelope)).ok());
  envelope.set_to(0);
  EXPECT_TRUE(absl::IsInvalidArgument(DecodeEnvelope(Frame(envelope)).status()));
}

TEST(Codec, EntriesThatNoLeaderCanSendAreRefused) {
  const auto refused = [](uint64_t prev_term, std::vector<uint64_t> terms, uint32_t kind) {
    datum::raft::Envelope envelope = SomeEnvelope();
    auto* append = envelope.mutable_append_entries();
    append->mutable_prev_log()->set_term(prev_term);
    append->mutable_prev_log()->set_index(9);
    for (uint64_t term : terms) {
      append->add_entries()->set_term(term);
      append->mutable_entries()->rbegin()->set_kind(kind);
    }
    return !DecodeEnvelope(Frame(envelope)).ok();
  };
  EXPECT_FALSE(refused(2, {2, 3, 5}, 0));
  EXPECT_TRUE(refused(3, {2}, 0));     // the term falls
  EXPECT_TRUE(refused(2, {3, 2}, 0));  // the term falls within the entries
  EXPECT_TRUE(refused(2, {6}, 0));     // a later term than the sender's
  EXPECT_TRUE(refused(0, {0}, 0));     // no term
  EXPECT_TRUE(refused(2, {2}, 9));     // an unknown kind
}

TEST(Codec, AnIndexThatCouldOverflowIsRefused) {
  datum::raft::Envelope envelope = SomeEnvelope();
  envelope.mutable_append_entries()->mutable_prev_log()->set_index(~uint64_t{0});
  EXPECT_FALSE(DecodeEnvelope(Frame(envelope)).ok());
}

}  // namespace
}  // namespace raft
