// SPDX-License-Identifier: Apache-2.0
//
// one_owner.h: finds a log or a state that was copied into a data directory from another cluster.
// Terms and indexes can match by chance, and the entries would then be applied to the wrong keys.
//
// These functions change no file.

#pragma once

#include <string>

#include "absl/status/status.h"
#include "proto/start.pb.h"

namespace server {

// Errors: DataLoss, with the name of the foreign folder or segment.
absl::Status CheckOneOwner(const std::string& data_dir);

// Makes later checks accept the present segments of the directory with this uuid.
void NoteSegments(const std::string& data_dir, const std::string& uuid, datum::start::Notes* notes);

// The file by which an operator makes CheckOneOwner accept the directory. Its name depends on the
// present files, so a forgotten trust file does not cover later ones.
std::string TrustFileOf(const std::string& data_dir);

}  // namespace server
