// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Map;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MutablePropertySources;

/**
 * What Spring's binder finds inside a {@link Source}: a property source whose names never change.
 * The binder caches the names of a source for all threads, and after concurrent bindings for good.
 * But it looks into a source that holds an environment, and has a new cache for each new object.
 */
final class Listing extends AbstractEnvironment {
  private final class Names extends EnumerablePropertySource<Map<String, Object>>
      implements OriginLookup<String> {
    final MutablePropertySources alone = new MutablePropertySources();

    Names(Map<String, Object> layer) {
      super(label, layer);
      alone.addLast(this);
    }

    @Override
    public String[] getPropertyNames() {
      return source.keySet().toArray(String[]::new);
    }

    @Override
    public Object getProperty(String property) {
      return imports.wrapped(label).getProperty(property);
    }

    @Override
    public Origin getOrigin(String property) {
      return Origin.from(source.get(property));
    }

    @Override
    public String toString() {
      return label;
    }
  }

  final Imports imports;
  private final String label;
  private volatile Names last;

  Listing(String label, Imports imports) {
    this.label = label;
    this.imports = imports;
  }

  @Override
  public MutablePropertySources getPropertySources() {
    Map<String, Object> layer = imports.reads.seen().layer(label);
    Names names = last;
    if (names == null || names.getSource() != layer) {
      names = new Names(layer);
      last = names;
    }
    return names.alone;
  }
}
