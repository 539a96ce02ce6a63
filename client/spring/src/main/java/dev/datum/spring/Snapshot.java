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
import org.springframework.boot.cloud.CloudPlatform;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.boot.logging.LogLevel;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.core.env.Profiles;
import org.springframework.core.env.PropertySource;
import org.springframework.util.DigestUtils;

/** The active properties of all locations at one revision. They never change. */
final class Snapshot {
  // In Datum, these would have no effect, or stop the next start.
  private static final List<String> ONLY_FOR_APPLICATION =
      List.of(
          "spring.profiles",
          "spring.profiles.active",
          "spring.profiles.include",
          "spring.profiles.default",
          "spring.config.import");

  // Null until a member has answered.
  final View view;
  // By the encrypted text. The trial of a change fills it.
  final Map<Object, Object> plain = new ConcurrentHashMap<>();
  // By the label of the location.
  private final Map<String, Layer> layers = new LinkedHashMap<>();

  Snapshot() {
    view = null;
  }

  /** `earlier` may be null. Only that view shows which files had content. */
  Snapshot(Imports imports, View view, View earlier) throws IOException {
    this.view = view;
    for (Location location : imports.locations()) {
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
          if (isActive(document, imports)) {
            active.add(0, document);
            noteBadLevels(key, document, badLevels);
          }
        }
      }
      if (!badLevels.isEmpty()) {
        throw new IOException(badLevels.values().iterator().next() + " is no log level");
      }
      layers.put(location.label(), new Layer(active));
    }
  }

  Layer layer(String label) {
    return layers.getOrDefault(label, Layer.EMPTY);
  }

  long revision() {
    return view == null ? 0 : view.revision();
  }

  boolean isTrial() {
    return view != null && view.rollout() != 0;
  }

  /** The properties that were added, changed or removed, and the maps that have another order. */
  SortedSet<String> changesSince(Snapshot before) {
    SortedSet<String> names = new TreeSet<>();
    if (before != this) {
      layers.forEach((label, layer) -> layer.addDifferences(before.layer(label), names));
      before.layers.forEach((label, layer) -> layer.addDifferences(layer(label), names));
      layers.forEach((label, layer) -> layer.addReordered(before.layer(label), names));
    }
    return names;
  }

  /** The values that the locations have for this name. */
  Stream<String> valuesOf(String name) {
    return layers.values().stream()
        .map(layer -> layer.values.get(name))
        .filter(Objects::nonNull)
        .map(Object::toString);
  }

  /** Equal for two views with the same active properties, in the same order. */
  String digest() {
    String all = layers.values().stream().map(layer -> layer.documents).toList().toString();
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

  /** Spring reads the levels before it has any bean, but none that a later document overrides. */
  private static void noteBadLevels(
      String key, PropertySource<?> document, Map<ConfigurationPropertyName, String> bad) {
    var names = namesOf(document).filter(name -> name.startsWith("logging.level.")).toList();
    names.forEach(name -> bad.remove(Layer.relaxed(name)));
    for (String name : names) {
      String level = String.valueOf(document.getProperty(name));
      try {
        if (!level.contains("${")) {
          ApplicationConversionService.getSharedInstance().convert(level, LogLevel.class);
        }
      } catch (ConversionFailedException error) {
        bad.put(Layer.relaxed(name), key + ": " + name);
      }
    }
  }

  private static Stream<String> namesOf(PropertySource<?> document) {
    return ((Map<?, ?>) document.getSource()).keySet().stream().map(Object::toString);
  }

  private static Map<String, List<PropertySource<?>>> earlierFiles(
      Location location, Imports imports, View view) {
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

  private static boolean isActive(PropertySource<?> document, Imports imports) {
    Binder binder = new Binder(ConfigurationPropertySources.from(document));
    String activate = "spring.config.activate.";
    String[] profiles = binder.bind(activate + "on-profile", String[].class).orElse(new String[0]);
    CloudPlatform platform = imports.platform();
    return (profiles.length == 0 || Profiles.of(profiles).matches(imports.profiles()::contains))
        && binder.bind(activate + "on-cloud-platform", CloudPlatform.class).orElse(platform)
            == platform;
  }
}
