// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/rpc/raw_client.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <nghttp2/nghttp2.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "glog/logging.h"
#include "rpc/grpc/message_reader.h"

namespace rpc {

int ConnectTo(int port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  PCHECK(fd >= 0);
  const timeval patience = {10, 0};
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
  sockaddr_in place = {};
  place.sin_family = AF_INET;
  place.sin_port = htons(static_cast<uint16_t>(port));
  place.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  PCHECK(connect(fd, reinterpret_cast<sockaddr*>(&place), sizeof(place)) == 0);
  return fd;
}

RawClient::~RawClient() { close(fd_); }

bool RawClient::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

void RawClient::EndWrite() { shutdown(fd_, SHUT_WR); }

size_t RawClient::Receive(char* buffer, size_t size) {
  const ssize_t count = recv(fd_, buffer, size, 0);
  if (count > 0) return static_cast<size_t>(count);
  closed_ = count == 0 || errno != EAGAIN;
  return 0;
}

std::string RawClient::Read(size_t bytes) {
  std::string all(bytes, '\0');
  size_t count = 0;
  while (count < bytes) {
    const size_t more = Receive(all.data() + count, bytes - count);
    if (more == 0) break;
    count += more;
  }
  all.resize(count);
  return all;
}

std::string RawClient::ReadUntil(std::string_view text) {
  std::string all;
  while (!all.ends_with(text)) {
    const std::string next = Read(1);
    if (next.empty()) break;
    all += next;
  }
  return all;
}

std::string RawClient::ReadToEnd() {
  std::string all;
  std::array<char, 64 << 10> buffer;
  for (;;) {
    const size_t more = Receive(buffer.data(), buffer.size());
    if (more == 0) return all;
    all.append(buffer.data(), more);
  }
}

std::string Number(uint32_t value) {
  std::string bytes;
  for (int shift = 24; shift >= 0; shift -= 8) bytes.push_back(static_cast<char>(value >> shift));
  return bytes;
}

std::string Frame(FrameType type, uint8_t flags, uint32_t stream, std::string_view payload) {
  std::string frame = Number(static_cast<uint32_t>(payload.size())).substr(1);
  frame.push_back(static_cast<char>(type));
  frame.push_back(static_cast<char>(flags));
  return frame + Number(stream) + std::string(payload);
}

std::string Block(const Fields& fields) {
  // RFC 7541, section 5.1, with a prefix of 7 bits.
  const auto text = [](const std::string& value) {
    std::string encoded;
    size_t left = value.size();
    encoded.push_back(static_cast<char>(std::min<size_t>(left, 127)));
    if (left >= 127) {
      for (left -= 127; left >= 128; left /= 128) {
        encoded.push_back(static_cast<char>(128 + left % 128));
      }
      encoded.push_back(static_cast<char>(left));
    }
    return encoded + value;
  };
  std::string block;
  for (const auto& [name, value] : fields) block += '\0' + text(name) + text(value);
  return block;
}

Fields GrpcFields(const std::string& path, const Fields& changes) {
  Fields fields = {{":method", "POST"}, {":scheme", "http"},
                   {":path", path},     {":authority", "test"},
                   {"te", "trailers"},  {"content-type", "application/grpc"}};
  for (const auto& [name, value] : changes) {
    std::erase_if(fields, [&name = name](const auto& field) { return field.first == name; });
  }
  for (const auto& [name, value] : changes) {
    if (value.empty()) continue;
    // Pseudo-header fields come first.
    fields.emplace(name.starts_with(':') ? fields.begin() : fields.end(), name, value);
  }
  return fields;
}

std::string Message(std::string_view bytes, char flag) {
  std::string message;
  AppendMessagePrefix(bytes.size(), &message);
  message[0] = flag;
  return message + std::string(bytes);
}

RawHttp2Client::RawHttp2Client(int port, std::string_view first_frame) : raw_(port) {
  CHECK_EQ(nghttp2_hd_inflate_new(&inflater_), 0);
  raw_.Send(std::string(kHttp2Preface) + std::string(first_frame));
}

RawHttp2Client::~RawHttp2Client() { nghttp2_hd_inflate_del(inflater_); }

void RawHttp2Client::AcceptSettings() {
  constexpr uint8_t kAck = 1;
  raw_.Send(Frame(kSettings, kAck, 0));
}

void RawHttp2Client::Call(uint32_t stream, const Fields& fields, std::string_view message) {
  raw_.Send(Frame(kHeaders, kEndHeaders, stream, Block(fields)) +
            Frame(kData, kEndStream, stream, Message(message)));
}

std::optional<RawHttp2Client::ReceivedFrame> RawHttp2Client::ReadFrame() {
  constexpr size_t kHeaderBytes = 9;
  const std::string header = raw_.Read(kHeaderBytes);
  if (header.size() < kHeaderBytes) return std::nullopt;
  const auto byte = [&](size_t i) { return uint32_t{static_cast<unsigned char>(header[i])}; };
  ReceivedFrame frame;
  frame.payload = raw_.Read(byte(0) << 16 | byte(1) << 8 | byte(2));
  frame.type = static_cast<uint8_t>(byte(3));
  frame.flags = static_cast<uint8_t>(byte(4));
  frame.stream = byte(5) << 24 | byte(6) << 16 | byte(7) << 8 | byte(8);
  return frame;
}

void RawHttp2Client::Inflate(const std::string& block, std::map<std::string, std::string>* fields) {
  const auto* next = reinterpret_cast<const uint8_t*>(block.data());
  size_t left = block.size();
  for (;;) {
    nghttp2_nv field;
    int flags = 0;
    const ssize_t used = nghttp2_hd_inflate_hd2(inflater_, &field, &flags, next, left, 1);
    CHECK_GE(used, 0);
    next += used;
    left -= static_cast<size_t>(used);
    if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0) {
      (*fields)[std::string(reinterpret_cast<char*>(field.name), field.namelen)] =
          std::string(reinterpret_cast<char*>(field.value), field.valuelen);
    }
    if ((flags & NGHTTP2_HD_INFLATE_FINAL) != 0) break;
  }
  nghttp2_hd_inflate_end_headers(inflater_);
}

RawResponse RawHttp2Client::ReadResponse(uint32_t stream) {
  while (!responses_[stream].ended) {
    const std::optional<ReceivedFrame> frame = ReadFrame();
    if (!frame) break;
    RawResponse& response = responses_[frame->stream];
    if (frame->type == kHeaders) Inflate(frame->payload, &response.fields);
    if (frame->type == kData) response.body += frame->payload;
    if (frame->type == kReset) {
      response.reset = static_cast<unsigned char>(frame->payload.back());
      response.ended = true;
    }
    if (frame->type <= kHeaders && (frame->flags & kEndStream) != 0) response.ended = true;
  }
  return responses_[stream];
}

std::optional<uint32_t> RawHttp2Client::ReadGoaway(std::string* text) {
  while (const std::optional<ReceivedFrame> frame = ReadFrame()) {
    if (frame->type != kGoaway) continue;
    if (text != nullptr) *text = frame->payload.substr(8);
    return static_cast<unsigned char>(frame->payload[7]);
  }
  return std::nullopt;
}

}  // namespace rpc
