// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.ParserErrors;
import dev.datum.client.config.View;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.PropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;

/**
 * Describes one "datum:" entry of spring.config.import, and reads and parses the entry's keys. The
 * entry names a prefix, or one file together with the file's profile-specific variants.
 */
record ImportLocation(
    String prefix, List<String> baseNames, List<String> extensions, boolean optional) {
  static final String SCHEME = "datum:";
  // As in Spring, a file with a later extension takes precedence.
  private static final List<String> EXTENSIONS = List.of(".json", ".yaml", ".yml", ".properties");

  static ImportLocation of(String path, String application, boolean optional) {
    int start = path.lastIndexOf('/') + 1;
    for (String extension : EXTENSIONS) {
      if (start > 0 && path.endsWith(extension)) {
        String baseName = path.substring(start, path.length() - extension.length());
        return new ImportLocation(
            path.substring(0, start), List.of(baseName), List.of(extension), optional);
      }
    }
    if (path.isEmpty()) {
      throw new IllegalArgumentException("\"datum:\" needs a prefix, as in datum:/shop/");
    }
    List<String> baseNames = Stream.of("application", application).distinct().toList();
    return new ImportLocation(
        path.endsWith("/") ? path : path + "/", baseNames, EXTENSIONS, optional);
  }

  String sourceName() {
    return SCHEME + prefix + baseNames + (extensions.size() == 1 ? extensions.get(0) : "");
  }

  /** Returns the documents of each key that exists. Later keys take precedence. */
  Map<String, List<PropertySource<?>>> read(View view, List<String> profiles) throws IOException {
    List<String> names = new ArrayList<>(baseNames);
    profiles.forEach(profile -> baseNames.forEach(baseName -> names.add(baseName + "-" + profile)));
    Map<String, List<PropertySource<?>>> files = new LinkedHashMap<>();
    for (String name : names) {
      for (String extension : extensions) {
        String key = prefix + name + extension;
        if (view.get(key).isPresent()) {
          files.put(key, parse(key, view.decode(key, String.class)));
        }
      }
    }
    return files;
  }

  void checkFound(Map<String, ?> files, View view) throws IOException {
    if (files.isEmpty() && !optional) {
      List<String> keys = view.names().stream().filter(k -> k.startsWith(prefix)).limit(5).toList();
      throw new IOException(
          "%s has no file %s with an ending of %s. Its first keys: %s"
              .formatted(prefix, String.join(" or ", baseNames), extensions, keys));
    }
  }

  private static List<PropertySource<?>> parse(String key, String value) throws IOException {
    String text = value.startsWith("\uFEFF") ? value.substring(1) : value;
    PropertySourceLoader loader = new YamlPropertySourceLoader();
    if (key.endsWith(".properties")) {
      // Spring would read the bytes as ISO 8859-1.
      loader = new PropertiesPropertySourceLoader();
      text = text.chars().mapToObj(ImportLocation::asAscii).collect(Collectors.joining());
    } else if (key.endsWith(".json")) {
      // YAML allows no tabs between tokens, and JSON none within them.
      text = text.replace('\t', ' ');
    }
    try {
      return loader.load(key, new ByteArrayResource(text.getBytes(StandardCharsets.UTF_8), key));
    } catch (RuntimeException error) {
      throw new IOException(key + ": " + ParserErrors.reasonOf(error));
    }
  }

  private static String asAscii(int unit) {
    return unit < 0x80 ? Character.toString(unit) : "\\u%04x".formatted(unit);
  }
}
