// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.View;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.springframework.boot.cloud.CloudPlatform;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.convert.ApplicationConversionService;
import org.springframework.boot.logging.LogLevel;
import org.springframework.core.convert.ConversionFailedException;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;

/** The property sources of one view. They can be tried on a copy of the environment. */
final class Documents {
  // In Datum, these would have no effect, or stop the next start.
  private static final List<String> ONLY_FOR_APPLICATION =
      List.of(
          "spring.profiles",
          "spring.profiles.active",
          "spring.profiles.include",
          "spring.profiles.default",
          "spring.config.import");

  // From the highest priority.
  private final Map<Imports.Anchor, List<PropertySource<?>>> active = new LinkedHashMap<>();
  private final long number;
  private final View view;

  /** The last two may be null. At the start, only the cache knows which files had content. */
  Documents(View view, ConfigurableEnvironment environment, Documents before, View cached)
      throws IOException {
    this.view = view;
    View earlier = before != null ? before.view : Objects.requireNonNullElse(cached, view);
    // Old and new sources are in the environment together for a moment, and need their own names.
    number = before == null ? 1 : before.number + 1;
    for (Imports.Anchor anchor : anchorsIn(environment)) {
      var files = anchor.location.read(view, anchor.imports.profiles(), " #" + number);
      anchor.location.checkFound(files, view);
      checkEarlySettings(files);
      var old = earlierFiles(anchor, earlier);
      List<PropertySource<?>> sources = new ArrayList<>();
      for (String key : files.keySet()) {
        if (isEmpty(files.get(key)) && !isEmpty(old.getOrDefault(key, List.of()))) {
          throw new IOException(key + " has become empty. To drop its properties, delete it");
        }
        files.get(key).stream().filter(one -> isActive(one, environment)).forEach(sources::add);
      }
      Collections.reverse(sources);
      active.put(anchor, sources);
    }
  }

  static List<Imports.Anchor> anchorsIn(ConfigurableEnvironment environment) {
    return environment.getPropertySources().stream()
        .filter(Imports.Anchor.class::isInstance)
        .map(Imports.Anchor.class::cast)
        .toList();
  }

  /** Checks what Spring reads before it has any bean. */
  static void checkEarlySettings(Map<String, List<PropertySource<?>>> files) throws IOException {
    for (String key : files.keySet()) {
      for (PropertySource<?> document : files.get(key)) {
        checkLogLevels(key, document);
      }
      for (String name : ONLY_FOR_APPLICATION) {
        if (files.get(key).stream()
            .anyMatch(one -> one.containsProperty(name) || one.containsProperty(name + "[0]"))) {
          throw new IOException(key + " sets " + name + ", which only the application itself can");
        }
      }
    }
  }

  private static void checkLogLevels(String key, PropertySource<?> document) throws IOException {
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

  /** Adds before it removes, so that no property is missing for a moment. */
  void putInto(MutablePropertySources sources) {
    List<String> old = sources.stream().map(PropertySource::getName).toList();
    active.forEach(
        (anchor, documents) -> {
          documents.forEach(document -> sources.addBefore(anchor.getName(), document));
          // From the lowest priority, so that no overridden value shows.
          for (int i = old.size() - 1; i >= 0; i--) {
            if (old.get(i).startsWith(anchor.location.label())) {
              sources.remove(old.get(i));
            }
          }
        });
  }

  /** Equal for two views with the same active properties. */
  List<?> content() {
    return active.values().stream().flatMap(List::stream).map(PropertySource::getSource).toList();
  }

  private static Map<String, List<PropertySource<?>>> earlierFiles(Imports.Anchor at, View view) {
    try {
      return at.location.read(view, at.imports.profiles(), "");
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

  private static boolean isActive(PropertySource<?> document, Environment environment) {
    Binder binder = new Binder(ConfigurationPropertySources.from(document));
    String activate = "spring.config.activate.";
    String[] profiles = binder.bind(activate + "on-profile", String[].class).orElse(new String[0]);
    CloudPlatform platform =
        Objects.requireNonNullElse(CloudPlatform.getActive(environment), CloudPlatform.NONE);
    return (profiles.length == 0 || environment.matchesProfiles(profiles))
        && binder.bind(activate + "on-cloud-platform", CloudPlatform.class).orElse(platform)
            == platform;
  }
}
