// SPDX-License-Identifier: Apache-2.0
//
// auth_record.h: the names of the records in the family `auth` (store/auth/auth_table.h).

#pragma once

#include <string_view>

namespace store {

inline constexpr std::string_view kAuthEnabledName = "authEnabled";
inline constexpr std::string_view kAuthRevisionName = "authRevision";
inline constexpr std::string_view kAuthTokenKeyName = "tokenKey";
inline constexpr std::string_view kAuthTokenUsePrefix = "tokenUse/";
inline constexpr std::string_view kAuthSincePrefix = "since/";
inline constexpr std::string_view kAuthUserPrefix = "user/";
inline constexpr std::string_view kAuthRolePrefix = "role/";

}  // namespace store
