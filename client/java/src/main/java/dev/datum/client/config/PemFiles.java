// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;

/** The files for TLS. Each may be null. */
final class PemFiles {
  private final Path ca;
  private final Path certificate;
  private final Path key;
  private volatile ChannelCredentials last;

  PemFiles(Path ca, Path certificate, Path key) throws IOException {
    if (certificate != null && key == null) {
      throw new IOException("the certificate " + certificate + " needs its key");
    }
    this.ca = ca;
    this.certificate = certificate;
    this.key = key;
    last = read();
  }

  /** Reads the files again, so that they can be renewed. */
  ChannelCredentials load() throws IOException {
    // An application may delete its temporary files.
    if (Stream.of(ca, certificate, key).filter(Objects::nonNull).allMatch(Files::exists)) {
      last = read();
    }
    return last;
  }

  private ChannelCredentials read() throws IOException {
    TlsChannelCredentials.Builder builder = TlsChannelCredentials.newBuilder();
    if (ca != null) {
      builder.trustManager(ca.toFile());
    }
    if (certificate != null) {
      builder.keyManager(certificate.toFile(), key.toFile());
    }
    return builder.build();
  }
}
