// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.Config;
import dev.datum.client.config.View;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.commons.logging.Log;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;

/** All locations of one application. They are read together, and so at one revision. */
final class Imports {
  /** An empty source that keeps the place of a location's documents, right below them. */
  static final class Anchor extends MapPropertySource {
    final Imports imports;
    final Location location;

    Anchor(Imports imports, Location location) {
      super("end of " + location.label(), Map.of());
      this.imports = imports;
      this.location = location;
    }
  }

  private final Log log;
  private final Set<Location> locations = new LinkedHashSet<>();
  private Connection connection;
  private String application;
  private List<String> profiles;
  private boolean isRead;
  // Closed at once, so that a start that fails leaves nothing open. Null if no member has answered.
  private Config first;

  Imports(Log log) {
    this.log = log;
  }

  Location add(ConfigDataLocation given, Binder binder, List<String> profiles) {
    Connection now = binder.bindOrCreate("datum", Connection.class);
    application = binder.bind("spring.application.name", String.class).orElse("application");
    Location location =
        Location.of(given.getNonPrefixedValue(Location.SCHEME), application, given.isOptional());
    if (locations.add(location) || !now.equals(connection)) {
      isRead = false;
    }
    connection = now;
    this.profiles = profiles;
    return location;
  }

  List<String> profiles() {
    return profiles;
  }

  Config first() {
    return first;
  }

  /** Returns the view of the cache file, or null. A reader gets it by refusing the present one. */
  View cached() {
    try {
      return first == null ? null : first.readOnce(view -> view == first.view() ? null : view);
    } catch (IllegalStateException none) {
      return null;
    }
  }

  Config open() throws IOException, InterruptedException {
    List<String> prefixes = locations.stream().map(Location::prefix).distinct().toList();
    return Config.open(
        connection.options(prefixes).name(application).onError(e -> log.warn(e.getMessage())));
  }

  /** Returns the documents of a location, from the lowest priority. Spring drops inactive ones. */
  List<PropertySource<?>> load(Location wanted) throws IOException {
    readFirst();
    List<PropertySource<?>> sources = new ArrayList<>(List.of(new Anchor(this, wanted)));
    if (first != null) {
      wanted.read(first.readOnce(this::checked), profiles, "").values().forEach(sources::addAll);
    }
    return sources;
  }

  private View checked(View view) throws IOException {
    for (Location location : locations) {
      Map<String, List<PropertySource<?>>> files = location.read(view, profiles, "");
      location.checkFound(files, view);
      Documents.checkEarlySettings(files);
    }
    return view;
  }

  private void readFirst() throws IOException {
    if (isRead) {
      return;
    }
    isRead = true;
    first = null;
    try (Config config = open()) {
      first = config;
    } catch (IOException error) {
      if (!locations.stream().allMatch(Location::optional)) {
        throw error;
      }
      log.warn("The application starts without Datum: " + error.getMessage());
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw new IOException("the start was interrupted", error);
    }
  }
}
