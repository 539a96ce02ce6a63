// SPDX-License-Identifier: Apache-2.0
//
// sign_on.h: `datumctl login` and `logout`, and the tokens that other commands send.

#pragma once

#include "client/ctl/command.h"

namespace client {

// Sets Options::token_source for --token-file, or for a saved login if no user or token is named.
void ChooseTokenSource(const LoginArguments& login, Options* options);

}  // namespace client
