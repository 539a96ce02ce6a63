// SPDX-License-Identifier: Apache-2.0
//
// page.h: serves the files of the web application under /console/, and says where that is.
//
// The application gets its data from the JSON gateway, so these files need no right.
//
// Threads: any.

#pragma once

#include <span>
#include <string>

#include "rpc/http_handler.h"
#include "server/config/config.h"
#include "server/features/console/assets.h"

namespace server {

// The handler of kConsolePath (router.h). `assets` must outlive it. In index.html, it replaces
// %NONCE% by the nonce of the content security policy, and %MODE% by the value of --console.
// Requires: --console is not off.
rpc::HttpHandler ConsolePage(const Config& config, std::span<const Asset> assets);

// The URL that a person can open. Empty if HTTP is served only on Unix sockets.
// Requires: config.Validate().ok().
std::string ConsoleUrl(const Config& config);

// Logs that URL, or why there is none. Logs nothing if --console is off.
void LogConsoleUrl(const Config& config);

}  // namespace server
