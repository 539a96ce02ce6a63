// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;

/**
 * Masks the values that may be secrets in the reason for a refusal, which goes into logs and
 * reports: those that are long, decrypted, fill a placeholder, or have a name like "password".
 */
final class SecretMasker {
  private static final Pattern NAMES = Pattern.compile("(?i)pass|secret|key|token|credential");
  private static final Pattern PLACEHOLDER = Pattern.compile("\\$\\{([^:${}]+)");
  static final int LENGTH_MIN = 4;

  // The longest value comes first, because one secret may contain another.
  private final Set<String> values =
      new TreeSet<>(Comparator.comparing(String::length).reversed().thenComparing(text -> text));

  /** Collects the secrets. The current thread must see `snapshot`. */
  SecretMasker(ConfigurableEnvironment environment, Snapshot snapshot) {
    snapshot.decrypted.values().forEach(text -> add(text.toString()));
    if (snapshot.secrets != null) {
      snapshot.secrets.texts.values().forEach(this::add);
    }
    for (var source : environment.getPropertySources()) {
      if (source instanceof EnumerablePropertySource<?> listed) {
        for (String name : listed.getPropertyNames()) {
          String value = textOf(() -> source.getProperty(name));
          // Each long value counts as a secret, because any @Value may have a placeholder for it.
          if (value.length() >= 2 * LENGTH_MIN
              || NAMES.matcher(name).find()
              || source.getSource() instanceof Map<?, ?> written
                  && !value.equals(textOf(() -> written.get(name)))) {
            add(value);
          } else if (snapshot.valuesOf(name).findAny().isPresent()) {
            add("\"" + value + "\"");
            add("'" + value + "'");
          }
          PLACEHOLDER
              .matcher(value)
              .results()
              .map(found -> found.group(1))
              .forEach(other -> add(textOf(() -> environment.getProperty(other))));
        }
      }
    }
  }

  String mask(String text) {
    for (String value : values) {
      text = text.replace(value, "***");
    }
    return text.replaceAll("(://[^/:@\\s]*:)[^/@\\s]+@", "$1***@");
  }

  private void add(String value) {
    if (value.length() >= LENGTH_MIN) {
      values.add(value);
    }
  }

  private static String textOf(Supplier<Object> value) {
    try {
      return Objects.toString(value.get(), "");
    } catch (RuntimeException hasNoValue) {
      return "";
    }
  }
}
