// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.boot.origin.OriginTrackedValue;
import org.springframework.core.env.MapPropertySource;

/**
 * The one property source of a location. It stays in the environment for good, so libraries such as
 * jasypt may wrap it.
 */
final class Source extends MapPropertySource implements OriginLookup<String> {
  Source(Location location, Imports imports) {
    super(location.label(), new Listing(location.label(), imports));
  }

  @Override
  public Object getProperty(String property) {
    return plain(source.get(property));
  }

  static Object plain(Object value) {
    return value instanceof OriginTrackedValue tracked ? tracked.getValue() : value;
  }

  @Override
  public Origin getOrigin(String property) {
    return Origin.from(source.get(property));
  }
}
