// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.util.List;
import org.springframework.boot.context.config.ConfigData;
import org.springframework.boot.context.config.ConfigDataLoader;
import org.springframework.boot.context.config.ConfigDataLoaderContext;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.ConfigDataResource;
import org.springframework.boot.context.config.Profiles;
import org.springframework.boot.logging.DeferredLogFactory;

/** Resolves the "datum:" entries of spring.config.import. Each start has its own resolver. */
final class ImportResolver implements ConfigDataLocationResolver<ImportResolver.Resource> {
  /** Identifies an import. Spring loads equal resources only once. */
  static final class Resource extends ConfigDataResource {
    private final Imports imports;
    private final ImportLocation location;

    Resource(Imports imports, ImportLocation location) {
      super(location.optional());
      this.imports = imports;
      this.location = location;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Resource && toString().equals(other.toString());
    }

    @Override
    public int hashCode() {
      return toString().hashCode();
    }

    @Override
    public String toString() {
      return location.sourceName();
    }
  }

  /** Gives Spring Boot the property source of a resolved import. */
  static final class Loader implements ConfigDataLoader<Resource> {
    @Override
    public ConfigData load(ConfigDataLoaderContext context, Resource resource) throws IOException {
      // With this option, Datum also overrides the profile's file in the application's jar.
      return new ConfigData(
          List.of(resource.imports.load(resource.location)), ConfigData.Option.PROFILE_SPECIFIC);
    }
  }

  private final Imports imports;

  ImportResolver(DeferredLogFactory logs) {
    imports = new Imports(logs.getLog(Datum.class));
  }

  @Override
  public boolean isResolvable(ConfigDataLocationResolverContext context, ConfigDataLocation given) {
    return given.hasPrefix(ImportLocation.SCHEME);
  }

  /** Resolves nothing before the profiles are known, because a profile may set the endpoints. */
  @Override
  public List<Resource> resolve(
      ConfigDataLocationResolverContext context, ConfigDataLocation given) {
    return List.of();
  }

  @Override
  public List<Resource> resolveProfileSpecific(
      ConfigDataLocationResolverContext context, ConfigDataLocation given, Profiles profiles) {
    ImportLocation location = imports.add(given, context.getBinder(), profiles.getAccepted());
    return List.of(new Resource(imports.ownerOf(location), location));
  }
}
