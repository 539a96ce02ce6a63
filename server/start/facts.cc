// SPDX-License-Identifier: Apache-2.0

#include "server/start/facts.h"

namespace server::start {

Facts::Facts(const Config* config, uint64_t random)
    : flags(*config),
      listed(ListedIn(*config).value_or(UrlsByName())),
      token_hash(TokenHash(*config)),
      process(random | 1U) {}

}  // namespace server::start
