// SPDX-License-Identifier: Apache-2.0
package dev.datum.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.grpc.netty.GrpcSslContexts;
import java.io.File;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;

/**
 * Connects as the environment says: SCHEME, and for https CACERT, CERT and KEY. With PASSWORD, the
 * client logs in as the user app.
 */
final class Connection {
  private Connection() {}

  /** Returns a client of the members at these endpoints (host:port). */
  static Client to(String... endpoints) throws SSLException {
    return of("app", endpoints);
  }

  /** The same, for another user. */
  static Client of(String user, String... endpoints) throws SSLException {
    String scheme = System.getenv("SCHEME");
    ClientBuilder builder = Client.builder()
        .endpoints(Stream.of(endpoints).map(e -> scheme + "://" + e).toArray(String[]::new));
    if (scheme.equals("https")) {
      builder.sslContext(GrpcSslContexts.forClient()
          .trustManager(new File(System.getenv("CACERT")))
          .keyManager(new File(System.getenv("CERT")), new File(System.getenv("KEY")))
          .build());
    }
    if (System.getenv("PASSWORD") != null) return as(user, builder);
    return builder.build();
  }

  private static Client as(String user, ClientBuilder builder) {
    return builder.user(ByteSequence.from(user, UTF_8))
        .password(ByteSequence.from(System.getenv("PASSWORD"), UTF_8))
        .build();
  }
}
