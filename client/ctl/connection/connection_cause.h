// SPDX-License-Identifier: Apache-2.0
//
// connection_cause.h: finds out why gRPC cannot connect to an endpoint.
//
// gRPC says only that it has failed, and logs errors of OpenSSL such as "Corruption detected". So
// this connects again, with the TLS code of the server, and looks at what happens. It sends no
// request and no password.
//
// Threads: any.

#pragma once

#include "client/client.h"

namespace client {

// Sets Options::find_cause, and turns gRPC's own log off unless GRPC_VERBOSITY is set. With
// `warns`, each new cause is also printed: for commands that keep trying and so return no error.
// Call it once in a process.
void ExplainFailedConnections(bool warns, Options* options);

}  // namespace client
