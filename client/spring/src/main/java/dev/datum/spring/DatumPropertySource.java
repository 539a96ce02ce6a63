// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.boot.origin.OriginTrackedValue;
import org.springframework.core.env.MapPropertySource;

/**
 * The property source of one import. A change never replaces this object, only its content, so that
 * the wrappers of libraries such as jasypt keep working.
 */
final class DatumPropertySource extends MapPropertySource implements OriginLookup<String> {
  DatumPropertySource(ImportLocation location, Imports imports) {
    super(location.sourceName(), new LiveProperties(location.sourceName(), imports));
  }

  @Override
  public Object getProperty(String property) {
    return unwrap(source.get(property));
  }

  static Object unwrap(Object value) {
    return value instanceof OriginTrackedValue tracked ? tracked.getValue() : value;
  }

  @Override
  public Origin getOrigin(String property) {
    return Origin.from(source.get(property));
  }
}
