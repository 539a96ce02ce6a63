// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.View;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/** Turns the keys of the folders "datum.secrets" into the properties "secret.*". */
final class SealedProperties {
  private static final String START = "secret.";
  private static final Pattern PLACEHOLDER = Pattern.compile("\\$\\{[\\w./-]+}");
  private static final Pattern SECRET = Pattern.compile("(?i)password|\\$\\{secret");

  // The plain texts by property. Bytes that are no text have the form that Spring's resources take.
  final Map<String, String> texts = new LinkedHashMap<>();
  // The longest line comes first, because one secret may contain another.
  private final List<String> maskedLines;

  SealedProperties(View view, List<String> folders) throws IOException {
    Map<String, byte[]> all = new TreeMap<>();
    for (String folder : folders) {
      all.putAll(view.secrets(folder));
    }
    for (var secret : all.entrySet()) {
      byte[] bytes = secret.getValue();
      String text = new String(bytes, StandardCharsets.UTF_8);
      boolean isText = Arrays.equals(bytes, text.getBytes(StandardCharsets.UTF_8));
      texts.put(
          START + secret.getKey().replace('/', '.'),
          isText ? text : "base64:" + Base64.getEncoder().encodeToString(bytes));
    }
    maskedLines =
        texts.values().stream()
            .flatMap(String::lines)
            .map(String::strip)
            .filter(line -> line.length() >= SecretMasker.LENGTH_MIN)
            .sorted(Comparator.comparing(String::length).reversed())
            .toList();
  }

  String mask(String text) {
    return maskedLines.stream().reduce(text, (rest, line) -> rest.replace(line, "***"));
  }

  /**
   * Spring would resolve a "${" in a password. So the "$" becomes the default of a placeholder that
   * nobody sets. Spring's own escape works only for a placeholder that is closed.
   */
  PropertySource<?> document() {
    Map<String, Object> values = new LinkedHashMap<>();
    texts.forEach(
        (name, text) -> values.put(name, text.replaceAll("(\\\\*\\$)\\{", "\\${datum.unset:$1}{")));
    return new MapPropertySource("secrets", values);
  }

  /**
   * Returns the properties that have something else in place of a secret, with the reasons. An
   * application without secrets is asked only about its changes. The thread must see `snapshot`.
   */
  static Map<String, String> flawsOf(
      ConfigurableEnvironment environment, Snapshot snapshot, Set<String> changed) {
    Map<String, String> flaws = new TreeMap<>();
    if (snapshot.secrets == null) {
      for (String name : changed) {
        if (snapshot.valuesOf(name).anyMatch(value -> value.contains("${"))
            && valueOf(environment, name).contains("${" + START)) {
          flaws.put(name, "needs a secret, but datum.secrets is not set");
        }
      }
      return flaws;
    }
    for (var source : environment.getPropertySources()) {
      if (source instanceof EnumerablePropertySource<?> listed) {
        for (String name : listed.getPropertyNames()) {
          String value = snapshot.secrets.mask(valueOf(environment, name));
          if (value.startsWith("-----BEGIN AGE ENCRYPTED FILE-----")) {
            flaws.put(name, "is sealed. A secret must be a key of its own");
          } else if (PLACEHOLDER.matcher(value).find() && SECRET.matcher(name + value).find()) {
            flaws.put(name, "has a placeholder that no secret and no property resolves");
          }
        }
      }
    }
    return flaws;
  }

  /** Leaves in the placeholders that have no value. */
  private static String valueOf(ConfigurableEnvironment environment, String name) {
    String placeholder = "${" + name + "}";
    try {
      String value = environment.resolvePlaceholders(placeholder);
      return value.equals(placeholder) ? "" : value;
    } catch (RuntimeException isForOtherChecks) {
      return "";
    }
  }
}
