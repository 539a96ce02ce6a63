// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.Options;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.springframework.boot.context.properties.bind.DefaultValue;

/** The properties "datum.*" say how to reach the cluster. README.md explains each property. */
record ConnectionProperties(
    @DefaultValue("127.0.0.1:2379") List<String> endpoints,
    @DefaultValue("") String username,
    @DefaultValue("") String password,
    String tokenFile,
    String caFile,
    String certFile,
    String keyFile,
    String cacheFile,
    @DefaultValue List<String> secrets,
    String identityFile,
    @DefaultValue Map<String, String> labels,
    @DefaultValue("5s") Duration timeout,
    @DefaultValue("30s") Duration openTimeout) {

  Options options(List<String> prefixes) throws IOException {
    if (pathOf(identityFile) != null && secrets.isEmpty()) {
      throw new IOException("datum.identity-file needs datum.secrets, the folder of the secrets");
    }
    List<String> followed = new ArrayList<>(prefixes);
    for (String folder : secretsFolders()) {
      if (followed.stream().noneMatch(folder::startsWith)) {
        followed.add(folder);
      }
    }
    Options options =
        new Options(endpoints, "")
            .only(followed)
            .identityFile(pathOf(identityFile))
            .awaitBinding()
            .login(username, password)
            .timeout(timeout)
            .openTimeout(openTimeout);
    labels.forEach(options::label);
    if (pathOf(tokenFile) != null) {
      options.tokenFile(pathOf(tokenFile));
    }
    if (pathOf(caFile) != null || pathOf(certFile) != null) {
      options.tls(pathOf(caFile), pathOf(certFile), pathOf(keyFile));
    }
    return pathOf(cacheFile) == null ? options : options.cacheFile(pathOf(cacheFile));
  }

  List<String> secretsFolders() {
    return secrets.stream().map(folder -> folder.replaceFirst("/?$", "/")).toList();
  }

  /** Leaves out the password, so that no log shows it. */
  @Override
  public String toString() {
    return endpoints.toString();
  }

  private static Path pathOf(String name) {
    return name == null || name.isEmpty() ? null : Path.of(name);
  }
}
