// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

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
import org.yaml.snakeyaml.error.MarkedYAMLException;

/** One "datum:" of spring.config.import: a prefix, or one file with the files of its profiles. */
record Location(String prefix, List<String> stems, List<String> endings, boolean optional) {
  static final String SCHEME = "datum:";
  // As in Spring, later ones win.
  private static final List<String> ENDINGS = List.of(".json", ".yaml", ".yml", ".properties");

  static Location of(String path, String application, boolean optional) {
    int start = path.lastIndexOf('/') + 1;
    for (String ending : ENDINGS) {
      if (start > 0 && path.endsWith(ending)) {
        String stem = path.substring(start, path.length() - ending.length());
        return new Location(path.substring(0, start), List.of(stem), List.of(ending), optional);
      }
    }
    if (path.isEmpty()) {
      throw new IllegalArgumentException("\"datum:\" needs a prefix, as in datum:/shop/");
    }
    List<String> stems = Stream.of("application", application).distinct().toList();
    return new Location(path.endsWith("/") ? path : path + "/", stems, ENDINGS, optional);
  }

  /** The name of its property source. */
  String label() {
    return SCHEME + prefix + stems + (endings.size() == 1 ? endings.get(0) : "");
  }

  /** Returns the documents of each key that exists. Later ones win. */
  Map<String, List<PropertySource<?>>> read(View view, List<String> profiles) throws IOException {
    List<String> names = new ArrayList<>(stems);
    profiles.forEach(profile -> stems.forEach(stem -> names.add(stem + "-" + profile)));
    Map<String, List<PropertySource<?>>> files = new LinkedHashMap<>();
    for (String name : names) {
      for (String ending : endings) {
        String key = prefix + name + ending;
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
              .formatted(prefix, String.join(" or ", stems), endings, keys));
    }
  }

  private static List<PropertySource<?>> parse(String key, String value) throws IOException {
    String text = value.startsWith("\uFEFF") ? value.substring(1) : value;
    PropertySourceLoader loader = new YamlPropertySourceLoader();
    if (key.endsWith(".properties")) {
      // Spring would read the bytes as ISO 8859-1.
      loader = new PropertiesPropertySourceLoader();
      text = text.chars().mapToObj(Location::asAscii).collect(Collectors.joining());
    } else if (key.endsWith(".json")) {
      // YAML allows no tabs between tokens, and JSON none within them.
      text = text.replace('\t', ' ');
    }
    try {
      return loader.load(key, new ByteArrayResource(text.getBytes(StandardCharsets.UTF_8), key));
    } catch (MarkedYAMLException error) {
      // Its own text quotes the file, which may have secrets.
      int line = error.getProblemMark().getLine() + 1;
      throw new IOException(key + ": line " + line + ": " + error.getProblem());
    } catch (RuntimeException error) {
      throw new IOException(key + ": " + error.getMessage(), error);
    }
  }

  private static String asAscii(int unit) {
    return unit < 0x80 ? Character.toString(unit) : "\\u%04x".formatted(unit);
  }
}
