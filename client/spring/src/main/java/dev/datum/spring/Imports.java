// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.client.config.Config;
import dev.datum.client.config.Options;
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
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Profiles;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;

/** Holds all "datum:" imports of one application, and reads the imports at a single revision. */
final class Imports {
  /** The imports of each application that runs in this JVM. */
  static final List<Imports> RUNNING = new CopyOnWriteArrayList<>();

  final ReadTracker reads = new ReadTracker();
  final RolloutHealthCheck health = new RolloutHealthCheck();
  final Set<ImportLocation> locations = new LinkedHashSet<>();
  private final Log log;
  private final Map<String, DatumPropertySource> sources = new ConcurrentHashMap<>();
  private volatile ConfigurableEnvironment environment;
  private ConnectionProperties connection;
  private String application;
  private List<String> profiles;
  private CloudPlatform platform;
  private boolean isRead;
  private View cached;
  private StartupChoice choice;
  // The connection of a start with a rollout's values. The rollout knows this canary by it.
  private volatile Config canary;

  Imports(Log log) {
    this.log = log;
  }

  /** Finds the environment's imports, also inside wrapped sources. Returns null without imports. */
  static Imports attachTo(ConfigurableEnvironment environment) {
    for (PropertySource<?> source : environment.getPropertySources()) {
      if (source.getSource() instanceof LiveProperties listing) {
        listing.imports.environment = environment;
        return listing.imports;
      }
    }
    return null;
  }

  /** Returns the environment's source of this name, which may be a wrapper that decrypts values. */
  PropertySource<?> installedSource(String sourceName) {
    var found = environment == null ? null : environment.getPropertySources().get(sourceName);
    return found == null ? sources.get(sourceName) : found;
  }

  /**
   * Returns the running application's imports during Spring Cloud's refresh, and otherwise this
   * object. That refresh loads all imports again, and must not bring in refused values.
   */
  Imports ownerOf(ImportLocation location) {
    return RUNNING.stream()
        .filter(other -> other.locations.contains(location) && SpringCloud.isRefreshing())
        .max(Comparator.comparing(other -> other.connection.equals(connection)))
        .orElse(this);
  }

  ImportLocation add(ConfigDataLocation given, Binder binder, List<String> profiles) {
    ConnectionProperties now = binder.bindOrCreate("datum", ConnectionProperties.class);
    application = binder.bind("spring.application.name", String.class).orElse("application");
    ImportLocation location =
        ImportLocation.of(
            given.getNonPrefixedValue(ImportLocation.SCHEME), application, given.isOptional());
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

  List<String> profiles() {
    return profiles;
  }

  List<String> secretsFolders() {
    return connection.secretsFolders();
  }

  boolean isActive(PropertySource<?> document) {
    Binder binder = new Binder(ConfigurationPropertySources.from(document));
    String activate = "spring.config.activate.";
    String[] wanted = binder.bind(activate + "on-profile", String[].class).orElse(new String[0]);
    return (wanted.length == 0 || Profiles.of(wanted).matches(profiles::contains))
        && binder.bind(activate + "on-cloud-platform", CloudPlatform.class).orElse(platform)
            == platform;
  }

  /** Returns the view that the cache file had at the start, or null. */
  View cached() {
    return cached;
  }

  StartupChoice choice() {
    return choice;
  }

  /** Returns the connection of the running application. */
  Config connect() throws IOException, InterruptedException {
    return canary != null ? canary : Config.open(options().afterStart());
  }

  /** Refuses the rollout that the start has tried. A failure's message may quote a secret. */
  void failTrial(Throwable failure) {
    if (canary != null && canary.view().rollout() != 0) {
      String text = "the start has failed with " + failure.getClass().getName();
      canary.bind(
          view -> {
            throw new IOException(text);
          },
          never -> {});
    }
    disconnect();
  }

  /** Tells the rollout, if any, that the start has ended. */
  void disconnect() {
    if (canary != null) {
      canary.close();
    }
  }

  private Options options() throws IOException {
    List<String> prefixes = locations.stream().map(ImportLocation::prefix).distinct().toList();
    return connection
        .options(prefixes)
        .program(application)
        .health(health)
        .onError(e -> log.warn(e.getMessage()));
  }

  DatumPropertySource load(ImportLocation wanted) throws IOException {
    if (!isRead) {
      isRead = true;
      readInitialSnapshot();
    }
    return sources.computeIfAbsent(
        wanted.sourceName(), sourceName -> new DatumPropertySource(wanted, this));
  }

  private void readInitialSnapshot() throws IOException {
    choice = new StartupChoice(connection.cacheFile(), new Snapshot(), new Snapshot());
    Config config;
    try {
      config = canary != null ? canary : Config.open(options());
      canary = config.view().rollout() == 0 ? null : config;
      // Otherwise close the connection at once, so that a failed start leaks nothing.
      if (canary == null) {
        config.close();
      }
    } catch (IOException error) {
      if (!locations.stream().allMatch(ImportLocation::optional)) {
        throw error;
      }
      log.warn("The application starts without Datum: " + error.getMessage());
      reads.switchTo(new Snapshot());
      return;
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw new IOException("the start was interrupted", error);
    }
    // A start that tries a rollout must fail if its values are bad, so it has no cached ones.
    cached = canary != null ? null : readCacheFile(config);
    Snapshot newest = config.readOnce(view -> new Snapshot(this, view, cached));
    if (canary != null) {
      log.info("The start tries the values of rollout " + newest.view.rollout());
    }
    choice = new StartupChoice(connection.cacheFile(), newest, snapshotOr(newest, cached));
    reads.switchTo(choice.preferred);
  }

  /** Returns the cached view, or null. The library offers that view when we reject the newest. */
  private static View readCacheFile(Config config) {
    try {
      return config.readOnce(view -> view != config.view() ? view : null);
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
