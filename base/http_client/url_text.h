// SPDX-License-Identifier: Apache-2.0
//
// url_text.h: the percent-encoding of URLs and forms.
//
// Threads: any.

#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace http_client {

using Query = std::map<std::string, std::string>;

// Sorted, with '=' after each name, and with all but the unreserved characters encoded. This is the
// canonical form of AWS's signatures. libcurl 7.88 signs a query as it is.
std::string EncodeQuery(const Query& query);

// Returns nothing if the result has a control character.
std::optional<std::string> DecodePercent(const std::string& text);

}  // namespace http_client
