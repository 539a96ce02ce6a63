// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.View;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.boot.logging.LogLevel;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.core.env.PropertySource;
import org.springframework.util.DigestUtils;

/** Holds the active properties of all imports at one revision. The properties never change. */
final class Snapshot {
  // A key must not set these properties: they would have no effect, or fail the next start.
  private static final List<String> ONLY_FOR_APPLICATION =
      List.of(
          "spring.profiles",
          "spring.profiles.active",
          "spring.profiles.include",
          "spring.profiles.default",
          "spring.config.import");

  // The view is null in the empty snapshot, which is live until a member has answered.
  final View view;
  // Maps each "{cipher}" value to its plain text. The trial of a change fills this map.
  final Map<Object, Object> decrypted = new ConcurrentHashMap<>();
  // Null unless the application uses secrets.
  final SealedProperties secrets;
  // The key is the name of the import's property source.
  private final Map<String, ImportedProperties> byLocation = new LinkedHashMap<>();

  Snapshot() {
    view = null;
    secrets = null;
  }

  /** Parses and checks the keys. `earlier`, which may be null, reveals files that became empty. */
  Snapshot(Imports imports, View view, View earlier) throws IOException {
    this.view = view;
    List<String> folders = imports.secretsFolders();
    secrets = folders.isEmpty() ? null : new SealedProperties(view, folders);
    for (ImportLocation location : imports.locations) {
      var files = location.read(view, imports.profiles());
      location.checkFound(files, view);
      var old = earlierFiles(location, imports, Objects.requireNonNullElse(earlier, view));
      List<PropertySource<?>> active = new ArrayList<>();
      Map<ConfigurationPropertyName, String> badLevels = new LinkedHashMap<>();
      for (String key : files.keySet()) {
        if (isEmpty(files.get(key)) && !isEmpty(old.getOrDefault(key, List.of()))) {
          throw new IOException(key + " has become empty. To drop its properties, delete it");
        }
        for (PropertySource<?> document : files.get(key)) {
          checkOnlyForApplication(key, document);
          if (imports.isActive(document)) {
            active.add(0, document);
            collectBadLevels(key, document, badLevels);
          }
        }
      }
      if (!badLevels.isEmpty()) {
        throw new IOException(badLevels.values().iterator().next() + " is no log level");
      }
      // Each import has the secrets, so that no file of a later import can override one.
      if (secrets != null) {
        active.add(0, secrets.document());
      }
      byLocation.put(location.sourceName(), new ImportedProperties(active));
    }
  }

  ImportedProperties propertiesOf(String sourceName) {
    return byLocation.getOrDefault(sourceName, ImportedProperties.EMPTY);
  }

  long revision() {
    return view == null ? 0 : view.revision();
  }

  /** True if the snapshot has a rollout's values, which this application tries as a canary. */
  boolean isRollout() {
    return view != null && view.rollout() != 0;
  }

  /** Returns the added, changed and removed properties, and the maps that have another order. */
  SortedSet<String> changesSince(Snapshot before) {
    SortedSet<String> names = new TreeSet<>();
    if (before != this) {
      byLocation.forEach((source, now) -> now.addDifferences(before.propertiesOf(source), names));
      before.byLocation.forEach((source, old) -> old.addDifferences(propertiesOf(source), names));
      byLocation.forEach((source, now) -> now.addReordered(before.propertiesOf(source), names));
    }
    return names;
  }

  /** Returns the property's value in each import that has the property. */
  Stream<String> valuesOf(String name) {
    return byLocation.values().stream()
        .map(properties -> properties.values.get(name))
        .filter(Objects::nonNull)
        .map(Object::toString);
  }

  /** Returns a digest that is equal for snapshots with the same properties in the same order. */
  String digest() {
    String all = byLocation.values().stream().map(one -> one.documents).toList().toString();
    return DigestUtils.md5DigestAsHex(all.getBytes(StandardCharsets.UTF_8));
  }

  private static void checkOnlyForApplication(String key, PropertySource<?> document)
      throws IOException {
    for (String name : ONLY_FOR_APPLICATION) {
      if (document.containsProperty(name) || document.containsProperty(name + "[0]")) {
        throw new IOException(key + " sets " + name + ", which only the application itself can");
      }
    }
  }

  /** Collects invalid log levels, which fail a start unless a later document overrides them. */
  private static void collectBadLevels(
      String key, PropertySource<?> document, Map<ConfigurationPropertyName, String> bad) {
    var names = namesOf(document).filter(name -> name.startsWith("logging.level.")).toList();
    names.forEach(name -> bad.remove(ImportedProperties.relaxed(name)));
    for (String name : names) {
      String level = String.valueOf(document.getProperty(name));
      try {
        if (!level.contains("${")) {
          ApplicationConversionService.getSharedInstance().convert(level, LogLevel.class);
        }
      } catch (ConversionFailedException error) {
        bad.put(ImportedProperties.relaxed(name), key + ": " + name);
      }
    }
  }

  private static Stream<String> namesOf(PropertySource<?> document) {
    return ((Map<?, ?>) document.getSource()).keySet().stream().map(Object::toString);
  }

  private static Map<String, List<PropertySource<?>>> earlierFiles(
      ImportLocation location, Imports imports, View view) {
    try {
      return location.read(view, imports.profiles());
    } catch (IOException cachedWithOtherProfiles) {
      return Map.of();
    }
  }

  /** Spring reads YAML that is no mapping as the one property "document". */
  private static boolean isEmpty(List<PropertySource<?>> file) {
    return file.stream()
        .flatMap(Snapshot::namesOf)
        .allMatch(name -> name.matches("document(\\[.*)?"));
  }
}
