// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** The settings of a {@link Config}. They must not change after {@link Config#open}. */
public final class Options {
  final List<String> endpoints;
  final String prefix;
  ChannelCredentials tls;
  String username = "";
  String password = "";
  Duration timeout = Duration.ofSeconds(5);
  Duration openTimeout = Duration.ofSeconds(30);
  Path cacheFile;
  BiConsumer<View, List<String>> onChange = (view, names) -> {};
  Consumer<Throwable> onError =
      error -> System.getLogger("dev.datum").log(Level.WARNING, error.getMessage());

  /**
   * Makes settings without TLS and without a user.
   *
   * @param endpoints the members, as host:port or as URLs
   * @param prefix the keys to follow, such as "/app/". Names in a view leave it out. As in
   *     "datumctl apply", it gets a slash at its end if it has none
   */
  public Options(List<String> endpoints, String prefix) {
    if (endpoints.isEmpty()) {
      throw new IllegalArgumentException("no endpoints are given");
    }
    this.endpoints = endpoints.stream().map(String::strip).toList();
    this.prefix = prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/";
  }

  /** Uses TLS with PEM files. Each may be null. The key must be in the format PKCS #8. */
  public Options tls(Path ca, Path certificate, Path key) throws IOException {
    TlsChannelCredentials.Builder builder = TlsChannelCredentials.newBuilder();
    if (ca != null) {
      builder.trustManager(ca.toFile());
    }
    if (certificate != null) {
      builder.keyManager(certificate.toFile(), key.toFile());
    }
    return tls(builder.build());
  }

  /** Uses TLS with other sources of keys and trust. */
  public Options tls(ChannelCredentials credentials) {
    tls = credentials;
    return this;
  }

  /** Logs in as this user. A cluster without authentication ignores it. */
  public Options login(String username, String password) {
    this.username = username;
    this.password = password;
    return this;
  }

  /** A member that is silent for this time is left for the next one. The default is 5 s. */
  public Options timeout(Duration timeout) {
    if (timeout.toMillis() <= 0) {
      throw new IllegalArgumentException("the timeout must be above zero");
    }
    this.timeout = timeout;
    return this;
  }

  /** How long {@link Config#open} tries. The default is 30 s. */
  public Options openTimeout(Duration timeout) {
    openTimeout = timeout;
    return this;
  }

  /**
   * Saves the last view that all bindings have accepted. If no member answers, {@link Config#open}
   * begins with it. The file has all values, and only its owner can read it.
   */
  public Options cacheFile(Path path) {
    cacheFile = path.toAbsolutePath();
    return this;
  }

  /**
   * Is called for each view after the first one, also if only {@link View#stale} differs. It gets
   * the names of the keys that were written or deleted, sorted. All callbacks run one at a time.
   */
  public Options onChange(BiConsumer<View, List<String>> callback) {
    onChange = callback;
    return this;
  }

  /** Is told of bad values and lost members. The default writes to the logger "dev.datum". */
  public Options onError(Consumer<Throwable> callback) {
    onError = callback;
    return this;
  }
}
