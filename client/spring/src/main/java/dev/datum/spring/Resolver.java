// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.List;
import org.springframework.boot.context.config.ConfigDataLocation;
import org.springframework.boot.context.config.ConfigDataLocationResolver;
import org.springframework.boot.context.config.ConfigDataLocationResolverContext;
import org.springframework.boot.context.config.Profiles;
import org.springframework.boot.logging.DeferredLogFactory;

/** Finds "datum:" in spring.config.import. Spring makes one for each start of an application. */
final class Resolver implements ConfigDataLocationResolver<Loader.Resource> {
  private final Imports imports;

  Resolver(DeferredLogFactory logs) {
    imports = new Imports(logs.getLog(Datum.class));
  }

  @Override
  public boolean isResolvable(ConfigDataLocationResolverContext context, ConfigDataLocation given) {
    return given.hasPrefix(Location.SCHEME);
  }

  /** Nothing is read before the profiles are known, because they may name the cluster. */
  @Override
  public List<Loader.Resource> resolve(
      ConfigDataLocationResolverContext context, ConfigDataLocation given) {
    return List.of();
  }

  @Override
  public List<Loader.Resource> resolveProfileSpecific(
      ConfigDataLocationResolverContext context, ConfigDataLocation given, Profiles profiles) {
    Location location = imports.add(given, context.getBinder(), profiles.getAccepted());
    return List.of(new Loader.Resource(imports.ownerOf(location), location));
  }
}
