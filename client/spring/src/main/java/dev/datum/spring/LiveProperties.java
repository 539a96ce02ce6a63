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
 * Shows one import's properties as the current thread's snapshot has them, and records each read.
 * This read-only map is the content of a {@link DatumPropertySource}.
 *
 * <p>The class is also an Environment. Spring's binder caches the names of a property source for
 * all threads, and would miss added properties. But the binder descends into a nested Environment,
 * where this class offers new property sources for each snapshot.
 */
final class LiveProperties extends AbstractEnvironment implements Map<String, Object> {
  private record CachedDocuments(ImportedProperties properties, MutablePropertySources documents) {}

  private final class Document extends EnumerablePropertySource<Map<String, Object>>
      implements OriginLookup<String> {
    Document(int number, Map<String, Object> values) {
      super(sourceName + " #" + number, values);
    }

    @Override
    public String[] getPropertyNames() {
      return source.keySet().toArray(String[]::new);
    }

    /** Looks the property up first, so that the read of a missing property is recorded too. */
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
  private final String sourceName;
  private volatile CachedDocuments last = new CachedDocuments(null, null);

  LiveProperties(String sourceName, Imports imports) {
    this.sourceName = sourceName;
    this.imports = imports;
  }

  /** Reads through a wrapper such as jasypt's. The flag stops the wrapper's own reads recursing. */
  private Object valueOf(String property) {
    if (IS_IN_WRAPPER.get()) {
      return DatumPropertySource.unwrap(get(property));
    }
    IS_IN_WRAPPER.set(true);
    try {
      return imports.installedSource(sourceName).getProperty(property);
    } finally {
      IS_IN_WRAPPER.remove();
    }
  }

  @Override
  public MutablePropertySources getPropertySources() {
    ImportedProperties properties = imports.reads.visible().propertiesOf(sourceName);
    CachedDocuments cached = last;
    if (cached.properties != properties) {
      cached = new CachedDocuments(properties, new MutablePropertySources());
      // Without a document, the binder would ask for nothing, and no read would be recorded.
      cached.documents.addLast(new Document(0, Map.of()));
      for (Map<String, Object> document : properties.documents) {
        cached.documents.addLast(new Document(cached.documents.size(), document));
      }
      last = cached;
    }
    return cached.documents;
  }

  @Override
  public Object get(Object name) {
    Snapshot snapshot = imports.reads.read(String.valueOf(name));
    Object value = snapshot.propertiesOf(sourceName).values.get(name);
    return value == null ? null : snapshot.decrypted.getOrDefault(value.toString(), value);
  }

  @Override
  public boolean containsKey(Object name) {
    return get(name) != null;
  }

  @Override
  public Set<String> keySet() {
    return Collections.unmodifiableSet(
        imports.reads.readNames().propertiesOf(sourceName).values.keySet());
  }

  @Override
  public int size() {
    return imports.reads.visible().propertiesOf(sourceName).values.size();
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
    return Collections.unmodifiableMap(imports.reads.visible().propertiesOf(sourceName).values);
  }
}
