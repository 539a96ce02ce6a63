// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import org.springframework.boot.origin.Origin;
import org.springframework.boot.origin.OriginLookup;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MutablePropertySources;

/**
 * What Spring's binder finds inside a {@link Source}: one property source for each document, whose
 * names never change. The binder caches the names of a source for all threads, and after concurrent
 * bindings for good. But it looks into a source that holds an environment, and has a new cache for
 * each new object.
 */
final class Listing extends AbstractEnvironment implements Map<String, Object> {
  private record Listed(Layer layer, MutablePropertySources documents) {}

  private final class Document extends EnumerablePropertySource<Map<String, Object>>
      implements OriginLookup<String> {
    Document(int number, Map<String, Object> values) {
      super(label + " #" + number, values);
    }

    @Override
    public String[] getPropertyNames() {
      return source.keySet().toArray(String[]::new);
    }

    /** The source notes the read, also of a missing property. */
    @Override
    public Object getProperty(String property) {
      Object value = valueOf(property);
      return source.containsKey(property) ? value : null;
    }

    @Override
    public Origin getOrigin(String property) {
      return Origin.from(source.get(property));
    }

    @Override
    public String toString() {
      return name;
    }
  }

  private static final ThreadLocal<Boolean> IS_IN_WRAPPER = ThreadLocal.withInitial(() -> false);

  final Imports imports;
  private final String label;
  private volatile Listed last = new Listed(null, null);

  Listing(String label, Imports imports) {
    this.label = label;
    this.imports = imports;
  }

  /** A wrapper such as jasypt's binds its own settings, and must not meet itself then. */
  private Object valueOf(String property) {
    if (IS_IN_WRAPPER.get()) {
      return Source.plain(get(property));
    }
    IS_IN_WRAPPER.set(true);
    try {
      return imports.wrapped(label).getProperty(property);
    } finally {
      IS_IN_WRAPPER.remove();
    }
  }

  @Override
  public MutablePropertySources getPropertySources() {
    Layer layer = imports.reads.seen().layer(label);
    Listed listed = last;
    if (listed.layer != layer) {
      listed = new Listed(layer, new MutablePropertySources());
      // Without any document, the binder would ask for nothing, and no read would be noted.
      listed.documents.addLast(new Document(0, Map.of()));
      for (Map<String, Object> document : layer.documents) {
        listed.documents.addLast(new Document(listed.documents.size(), document));
      }
      last = listed;
    }
    return listed.documents;
  }

  @Override
  public Object get(Object name) {
    Snapshot snapshot = imports.reads.read(String.valueOf(name));
    Object value = snapshot.layer(label).values.get(name);
    return value == null ? null : snapshot.plain.getOrDefault(value.toString(), value);
  }

  @Override
  public boolean containsKey(Object name) {
    return get(name) != null;
  }

  @Override
  public Set<String> keySet() {
    return Collections.unmodifiableSet(imports.reads.list().layer(label).values.keySet());
  }

  @Override
  public int size() {
    return imports.reads.seen().layer(label).values.size();
  }

  @Override
  public boolean isEmpty() {
    return size() == 0;
  }

  @Override
  public Set<Entry<String, Object>> entrySet() {
    return all().entrySet();
  }

  @Override
  public Collection<Object> values() {
    return all().values();
  }

  @Override
  public boolean containsValue(Object value) {
    return all().containsValue(value);
  }

  @Override
  public Object put(String name, Object value) {
    return all().put(name, value);
  }

  @Override
  public void putAll(Map<? extends String, ?> entries) {
    all().putAll(entries);
  }

  @Override
  public Object remove(Object name) {
    return all().remove(name);
  }

  @Override
  public void clear() {
    all().clear();
  }

  private Map<String, Object> all() {
    keySet().forEach(this::get);
    return Collections.unmodifiableMap(imports.reads.seen().layer(label).values);
  }
}
