// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.util.List;
import org.springframework.boot.context.config.ConfigData;
import org.springframework.boot.context.config.ConfigDataLoader;
import org.springframework.boot.context.config.ConfigDataLoaderContext;
import org.springframework.boot.context.config.ConfigDataResource;

/** Gives Spring Boot the property source for an import that {@link ImportResolver} has found. */
final class ImportLoader implements ConfigDataLoader<ImportLoader.Resource> {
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

  @Override
  public ConfigData load(ConfigDataLoaderContext context, Resource resource) throws IOException {
    // With this option, Datum also overrides the profile's file in the application's jar.
    return new ConfigData(
        List.of(resource.imports.load(resource.location)), ConfigData.Option.PROFILE_SPECIFIC);
  }
}
