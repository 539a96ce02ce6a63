// SPDX-License-Identifier: Apache-2.0
//
// pem_blocks.h: finds the blocks of a PEM text (RFC 7468), however an editor or a shell saved it.
//
// It takes any line ends, indentation, a byte order mark, UTF-16, and files that were joined
// without a line end. OpenSSL's reader skips such blocks silently. Other text between the blocks is
// ignored, and so is a block that is commented out.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace rpc {

struct PemBlock {
  // "CERTIFICATE". Empty if the whole file is DER.
  std::string label;
  std::string der;
  // Where it begins, from 1.
  size_t line = 1;
  // Why `der` cannot be used: "is encrypted". Empty if it can.
  std::string defect;
};

std::vector<PemBlock> PemBlocksIn(std::string_view bytes);

}  // namespace rpc
