// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.boot.origin.OriginTrackedValue;
import org.springframework.core.env.EnumerablePropertySource;

/**
 * The one property source of a location. It stays in the environment for good, so libraries such
 * as jasypt may wrap it.
 */
final class Source extends EnumerablePropertySource<Listing> implements OriginLookup<String> {
  Source(Location location, Imports imports) {
    super(location.label(), new Listing(location.label(), imports));
  }

  @Override
  public Object getProperty(String property) {
    Object value = source.imports.reads.read(property).layer(name).values.get(property);
    return value instanceof OriginTrackedValue tracked ? tracked.getValue() : value;
  }

  @Override
  public boolean containsProperty(String property) {
    return getProperty(property) != null;
  }

  @Override
  public String[] getPropertyNames() {
    return source.imports.reads.list().layer(name).values.keySet().toArray(String[]::new);
  }

  @Override
  public Origin getOrigin(String property) {
    return Origin.from(source.imports.reads.seen().layer(name).values.get(property));
  }
}
