// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.Config;
import dev.datum.client.config.HealthCheck;
import dev.datum.client.config.View;
import java.io.IOException;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.springframework.boot.cloud.CloudPlatform;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;

/** All locations of one application. They are read together, and so at one revision. */
final class Imports {
  /** Those of the applications that run in this JVM. */
  static final List<Imports> RUNNING = new CopyOnWriteArrayList<>();

  final Reads reads = new Reads();
  private final Log log;
  private final Set<Location> locations = new LinkedHashSet<>();
  private final Map<String, Source> sources = new ConcurrentHashMap<>();
  private volatile ConfigurableEnvironment environment;
  private Connection connection;
  private String application;
  private List<String> profiles;
  private CloudPlatform platform;
  private boolean isRead;
  // Closed at once, so that a start that fails leaves nothing open. Null if no member has answered.
  private Config first;
  private View cached;
  private Choice choice;

  Imports(Log log) {
    this.log = log;
  }

  /** Returns null if the application imports nothing. A wrapper of a source shows its origin. */
  static Imports attachTo(ConfigurableEnvironment environment) {
    for (PropertySource<?> source : environment.getPropertySources()) {
      if (source.getSource() instanceof Listing listing) {
        listing.imports.environment = environment;
        return listing.imports;
      }
    }
    return null;
  }

  /** The source of a location as the application has it. A wrapper may decrypt its values. */
  PropertySource<?> wrapped(String label) {
    var found = environment == null ? null : environment.getPropertySources().get(label);
    return found == null ? sources.get(label) : found;
  }

  /**
   * Spring Cloud's refresh loads all imports again. It must get the running source, which has only
   * accepted values.
   */
  Imports ownerOf(Location location) {
    return RUNNING.stream()
        .filter(other -> other.locations.contains(location) && Cloud.isCalling("context.refresh."))
        .max(Comparator.comparing(other -> other.connection.equals(connection)))
        .orElse(this);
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
    platform =
        Stream.of(CloudPlatform.values())
            .filter(one -> one.isEnforced(binder))
            .findAny()
            .or(() -> Optional.ofNullable(CloudPlatform.getActive(new StandardEnvironment())))
            .orElse(CloudPlatform.NONE);
    return location;
  }

  Set<Location> locations() {
    return locations;
  }

  List<String> profiles() {
    return profiles;
  }

  CloudPlatform platform() {
    return platform;
  }

  Config first() {
    return first;
  }

  /** The view that the cache file had at the start, or null. */
  View cached() {
    return cached;
  }

  Choice choice() {
    return choice;
  }

  /** `health` may be null. */
  Config open(HealthCheck health) throws IOException, InterruptedException {
    List<String> prefixes = locations.stream().map(Location::prefix).distinct().toList();
    return Config.open(
        connection
            .options(prefixes)
            .name(application)
            .health(health)
            .onError(e -> log.warn(e.getMessage())));
  }

  Source load(Location wanted) throws IOException {
    if (!isRead) {
      isRead = true;
      readFirst();
    }
    return sources.computeIfAbsent(wanted.label(), label -> new Source(wanted, this));
  }

  private void readFirst() throws IOException {
    first = null;
    choice = new Choice(connection.cacheFile(), new Snapshot(), new Snapshot());
    try (Config config = open(null)) {
      first = config;
    } catch (IOException error) {
      if (!locations.stream().allMatch(Location::optional)) {
        throw error;
      }
      log.warn("The application starts without Datum: " + error.getMessage());
      reads.switchTo(new Snapshot());
      return;
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw new IOException("the start was interrupted", error);
    }
    cached = readCacheFile();
    Snapshot newest = first.readOnce(view -> new Snapshot(this, view, cached));
    choice = new Choice(connection.cacheFile(), newest, snapshotOr(newest, cached));
    reads.switchTo(choice.preferred);
  }

  /** A reader gets the saved view by refusing the present one. Returns null if there is none. */
  private View readCacheFile() {
    try {
      return first.readOnce(view -> view != first.view() ? view : null);
    } catch (IllegalStateException none) {
      return null;
    }
  }

  private Snapshot snapshotOr(Snapshot newest, View saved) {
    try {
      return saved == null ? newest : new Snapshot(this, saved, null);
    } catch (IOException fitsOtherImports) {
      return newest;
    }
  }
}
