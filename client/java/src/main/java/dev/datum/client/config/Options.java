// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import dev.datum.client.applicationspb.ReportRequest;
import io.grpc.ChannelCredentials;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** The settings of a {@link Config}. They must not change after {@link Config#open}. */
public final class Options {
  // The jar relocates gRPC in all classes but this one and OwnGrpc, which use the application's.

  private static final int TOKEN_BYTES_MAX = 32 << 10;

  final List<String> endpoints;
  final String prefix;
  // The prefixes of the keys that are followed.
  List<String> followed;
  // At most one of these two is set.
  PemFiles pemFiles;
  OwnGrpc ownGrpc;
  String name = "";
  String program = "";
  final Map<String, String> labels = new TreeMap<>();
  HealthCheck health;
  boolean hasOnChange;
  boolean strict;
  boolean awaitsBinding;
  boolean hasStarted;
  String username = "";
  String password = "";
  Path tokenFile;
  Duration timeout = Duration.ofSeconds(5);
  Duration openTimeout = Duration.ofSeconds(30);
  Path cacheFile;
  Secrets secrets = new Secrets(null);
  BiConsumer<View, List<String>> onChange = (view, names) -> {};
  Consumer<Throwable> onError =
      error -> System.getLogger("dev.datum").log(Level.WARNING, error.getMessage());

  /**
   * Makes settings without TLS and without a user.
   *
   * @param endpoints the members, as host:port or as URLs. With a standby, name both sites
   * @param prefix the keys to follow, such as "/app/". Names in a view leave it out. As in
   *     "datumctl apply", it gets a slash at its end if it has none
   */
  public Options(List<String> endpoints, String prefix) {
    if (endpoints.isEmpty()) {
      throw new IllegalArgumentException("no endpoints are given");
    }
    this.endpoints = endpoints.stream().map(String::strip).toList();
    this.prefix = withSlash(prefix);
    followed = List.of(this.prefix);
  }

  private static String withSlash(String prefix) {
    return prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/";
  }

  /**
   * Follows only these folders of the prefix, still at one revision. The user needs no right to its
   * other keys. With several folders, each change loads all of them again.
   */
  public Options only(List<String> folders) {
    if (folders.isEmpty() || folders.size() > ReportRequest.Limit.PREFIXES_MAX_VALUE) {
      throw new IllegalArgumentException(
          "there must be 1 to " + ReportRequest.Limit.PREFIXES_MAX_VALUE + " folders");
    }
    followed = folders.stream().map(folder -> prefix + withSlash(folder)).distinct().toList();
    return this;
  }

  /** Names the application in "datumctl applications". The default has its main class and host. */
  public Options name(String name) {
    this.name = name;
    return this;
  }

  /** Replaces the main class in the default name, which keeps the host. */
  public Options program(String program) {
    this.program = program;
    return this;
  }

  /** A stage of a rollout can name a label, such as "zone=a". */
  public Options label(String name, String value) {
    labels.put(name, value);
    return this;
  }

  /** The check runs once before the application tries a rollout, and each second meanwhile. */
  public Options health(HealthCheck check) {
    health = check;
    return this;
  }

  /** Makes {@link View#decode} refuse unknown and missing fields. See {@link MayBeMissing}. */
  public Options strict(boolean strict) {
    this.strict = strict;
    return this;
  }

  /** For frameworks: no view is saved or reported until there is a binding that can judge it. */
  public Options awaitBinding() {
    awaitsBinding = true;
    return this;
  }

  /**
   * For frameworks: the application has read its settings already, so it cannot try those that need
   * a restart.
   */
  public Options afterStart() {
    hasStarted = true;
    return this;
  }

  /**
   * Uses TLS with PEM files. Each may be null. The key must be in the format PKCS #8. Each
   * connection reads the files again, so they can be renewed.
   */
  public Options tls(Path ca, Path certificate, Path key) throws IOException {
    pemFiles = new PemFiles(ca, certificate, key);
    ownGrpc = null;
    return this;
  }

  /** Uses TLS with other sources of keys and trust. The application's own gRPC then connects. */
  public Options tls(ChannelCredentials credentials) {
    ownGrpc = credentials == null ? null : new OwnGrpc(credentials);
    pemFiles = null;
    return this;
  }

  /** Logs in as this user. A cluster without authentication ignores it. */
  public Options login(String username, String password) {
    this.username = username;
    this.password = password;
    return this;
  }

  /**
   * Sends a token of single sign-on, such as that of a service account, and ignores a login. Each
   * connection reads the file again, and a connection ends with its token.
   *
   * @throws IOException if the file has no token now
   */
  public Options tokenFile(Path file) throws IOException {
    readToken(file);
    tokenFile = file;
    return this;
  }

  /** No error shows any part of the token. */
  static String readToken(Path file) throws IOException {
    try (InputStream input = new FileInputStream(file.toFile())) {
      byte[] content = input.readNBytes(TOKEN_BYTES_MAX + 1);
      String text = new String(content, StandardCharsets.UTF_8);
      String token = text.replaceFirst("^\\x{FEFF}", "").strip();
      if (content.length > TOKEN_BYTES_MAX || !token.matches("\\p{Graph}+")) {
        throw new IOException(file + " must have one token of up to " + TOKEN_BYTES_MAX + " bytes");
      }
      return token;
    }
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
   * begins with it, and so does a binding that refuses the present view. The file has all values,
   * and only its owner can read it.
   */
  public Options cacheFile(Path path) {
    cacheFile = path.toAbsolutePath();
    return this;
  }

  /**
   * {@link View#secret} opens sealed values with the secret keys that age-keygen has written to
   * this file. The file may change while the application runs.
   */
  public Options identityFile(Path path) {
    secrets = new Secrets(path);
    return this;
  }

  /**
   * Is called for each view after the first one, also if only {@link View#stale} differs. It gets
   * the names of the keys that were written or deleted, sorted. All callbacks run one at a time.
   */
  public Options onChange(BiConsumer<View, List<String>> callback) {
    onChange = callback;
    hasOnChange = true;
    return this;
  }

  /** Is told of bad values and lost members. The default writes to the logger "dev.datum". */
  public Options onError(Consumer<Throwable> callback) {
    onError = callback;
    return this;
  }
}
