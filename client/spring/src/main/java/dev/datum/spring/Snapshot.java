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
      for (String key : files.keySet()) {
        if (isEmpty(files.get(key)) && !isEmpty(old.getOrDefault(key, List.of()))) {
          throw new IOException(key + " has become empty. To drop its properties, delete it");
        }
        for (PropertySource<?> document : files.get(key)) {
          checkEarlySettings(key, document);
          if (isActive(document, imports)) {
            active.add(0, document);
          }
        }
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

  /** Checks what Spring reads before it has any bean. */
  private static void checkEarlySettings(String key, PropertySource<?> document)
      throws IOException {
    for (String name : ONLY_FOR_APPLICATION) {
      if (document.containsProperty(name) || document.containsProperty(name + "[0]")) {
        throw new IOException(key + " sets " + name + ", which only the application itself can");
      }
    }
    for (Object name : ((Map<?, ?>) document.getSource()).keySet()) {
      String level = String.valueOf(document.getProperty(name.toString()));
      try {
        if (name.toString().startsWith("logging.level.") && !level.contains("${")) {
          ApplicationConversionService.getSharedInstance().convert(level, LogLevel.class);
        }
      } catch (ConversionFailedException error) {
        throw new IOException(key + ": " + name + " is no log level", error);
      }
    }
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
        .flatMap(one -> ((Map<?, ?>) one.getSource()).keySet().stream())
        .allMatch(name -> name.toString().matches("document(\\[.*)?"));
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
