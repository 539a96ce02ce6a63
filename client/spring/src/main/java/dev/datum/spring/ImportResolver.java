// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.List;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.Profiles;
import org.springframework.boot.logging.DeferredLogFactory;

/** Resolves the "datum:" entries of spring.config.import. Each start has its own resolver. */
final class ImportResolver implements ConfigDataLocationResolver<ImportLoader.Resource> {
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
  public List<ImportLoader.Resource> resolve(
      ConfigDataLocationResolverContext context, ConfigDataLocation given) {
    return List.of();
  }

  @Override
  public List<ImportLoader.Resource> resolveProfileSpecific(
      ConfigDataLocationResolverContext context, ConfigDataLocation given, Profiles profiles) {
    ImportLocation location = imports.add(given, context.getBinder(), profiles.getAccepted());
    return List.of(new ImportLoader.Resource(imports.ownerOf(location), location));
  }
}
