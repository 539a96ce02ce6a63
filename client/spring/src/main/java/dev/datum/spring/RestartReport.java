// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.core.env.ConfigurableEnvironment;

/**
 * Lists the properties that need a restart. A property needs one if a bean or the start has read
 * the property during its creation, the live value differs, and no update has reached that reader.
 */
final class RestartReport {
  private final DefaultListableBeanFactory factory;
  private final ReadTracker reads;
  private final PropertiesBeans beans;
  // For each properties bean, the last snapshot that an update has applied completely.
  private final Map<String, Snapshot> updated = new HashMap<>();
  // These properties stay in the report even if a rollback restores their values.
  private final Set<String> untilRestart = ConcurrentHashMap.newKeySet();

  RestartReport(DefaultListableBeanFactory factory, ReadTracker reads, PropertiesBeans beans) {
    this.factory = factory;
    this.reads = reads;
    this.beans = beans;
  }

  /** Records a complete update, unless the bean still lacks values from an earlier change. */
  void recordUpdate(String bean, Snapshot before, Snapshot after) {
    Snapshot last = updated.getOrDefault(bean, reads.createdWith.getOrDefault(bean, before));
    if (reads.readByBinding(bean, before.changesSince(last)).isEmpty()) {
      updated.put(bean, after);
    }
  }

  /** Spring does not destroy an instance whose creation has failed, so its threads keep running. */
  void recordRefusal(Map<String, Set<String>> recreated) {
    recreated.forEach(
        (bean, changed) -> {
          if (BeanCallbacks.startsThreads(beans.typeOf(bean), beans.definition(bean))) {
            add(List.copyOf(changed), bean, untilRestart);
          }
        });
  }

  /** Keeps the properties in the report until the restart. Any thread may call this method. */
  void requireRestart(Collection<String> properties) {
    properties.forEach(name -> untilRestart.add(withoutIndex(name)));
  }

  /** Returns the report. `notRecreated` has the scoped beans that keep their old instance. */
  SortedSet<String> find(Set<String> notRecreated, Snapshot atStart) {
    SortedSet<String> stale = new TreeSet<>(untilRestart);
    Map<Snapshot, List<String>> singletons = new IdentityHashMap<>();
    Map<Snapshot, Set<String>> changes = new IdentityHashMap<>();
    for (var creation : reads.createdWith.entrySet()) {
      String reader = creation.getKey();
      Snapshot original = creation.getValue();
      Set<String> changed = changes.computeIfAbsent(original, reads.live()::changesSince);
      boolean isStart = !factory.containsBeanDefinition(reader);
      boolean isInUse = factory.containsSingleton(reader) || notRecreated.contains(reader);
      if (reads.hasListed(reader) && (isStart || isInUse)) {
        var added = changed.stream().filter(it -> original.valuesOf(it).count() == 0).toList();
        add(added, reader, stale);
      }
      if (isStart) {
        add(reads.readBy(reader, changed), reader, stale);
        add(reads.readByPrototypesOf(reader, changed), reader, stale);
      } else if (isInUse) {
        Snapshot bound = updated.getOrDefault(reader, original);
        Set<String> sinceBinding = changes.computeIfAbsent(bound, reads.live()::changesSince);
        add(reads.readBy(reader, changed), reader, stale);
        add(reads.readByBinding(reader, sinceBinding), reader, stale);
        singletons.computeIfAbsent(original, b -> new ArrayList<>()).add(reader);
      }
    }
    Set<String> sinceStart = changes.computeIfAbsent(atStart, reads.live()::changesSince);
    var environment = factory.getBean(ConfigurableEnvironment.class);
    add(CipherValues.shadowed(environment, sinceStart), "Cloud", stale);
    for (String bean : SpringCloud.scopedBeans(factory)) {
      if (BeanCallbacks.usesOwnFieldsAtStart(beans.typeOf(bean))) {
        add(reads.readByBean(bean, sinceStart), bean, stale);
      }
    }
    List<String> sources = new ArrayList<>(SpringCloud.scopedBeans(factory));
    sources.addAll(beans.names());
    for (String source : sources) {
      singletons.forEach((old, names) -> addCopied(source, old, changes.get(old), names, stale));
    }
    return stale;
  }

  /** Cuts off a list index, so that the report names a list only once. */
  static String withoutIndex(String property) {
    return property.replaceFirst("\\[\\d+].*", "");
  }

  private static void add(List<String> properties, String reader, Set<String> to) {
    if (!properties.isEmpty()) {
      Refresher.LOG.debug(properties + " were read once, by " + reader);
    }
    properties.forEach(name -> to.add(withoutIndex(name)));
  }

  /** Adds what the singletons, all created with `original`, have copied from the source bean. */
  private void addCopied(
      String source,
      Snapshot original,
      Set<String> changed,
      List<String> singletons,
      Set<String> to) {
    List<String> affected = reads.readByBean(source, changed);
    if (affected.isEmpty()) {
      return;
    }
    CopyFinder copies = new CopyFinder(factory, beans, source);
    for (String bean : singletons) {
      Set<Field> fields = copies.copiedBy(bean);
      // A start would overwrite the new value with the value that this bean assigns.
      fields.addAll(copies.assignedBy(bean));
      if (!fields.isEmpty()) {
        add(propertiesIn(fields, source, original, affected), bean, to);
      }
    }
    for (String bean : intermediariesOf(source, new HashSet<>())) {
      CopyFinder fromIntermediary = new CopyFinder(factory, beans, bean);
      Stream.concat(
              singletons.stream().filter(one -> !fromIntermediary.copiedBy(one).isEmpty()),
              reads.createdWith.keySet().stream()
                  .filter(one -> holdsPrototype(one, bean, original)))
          .forEach(one -> add(affected, one + " through " + bean, to));
    }
  }

  private boolean holdsPrototype(String reader, String prototype, Snapshot original) {
    return (!factory.containsBeanDefinition(reader) || factory.containsSingleton(reader))
        && reads.createdWith.get(reader) == original
        && reads.hasObtained(reader, prototype);
  }

  /** Returns the non-singleton beans that copy from the source, and so may pass its values on. */
  private Set<String> intermediariesOf(String source, Set<String> found) {
    CopyFinder copies = new CopyFinder(factory, beans, source);
    for (String bean : reads.createdWith.keySet()) {
      if (factory.containsBeanDefinition(bean)
          && !beans.definition(bean).isSingleton()
          && !bean.equals(source)
          && !copies.copiedBy(bean).isEmpty()
          && found.add(bean)) {
        intermediariesOf(bean, found);
      }
    }
    return found;
  }

  /** Keeps the properties that fill the copied fields, or all if that mapping is unknown. */
  private List<String> propertiesIn(
      Set<Field> fields, String source, Snapshot from, List<String> affected) {
    if (!beans.names().contains(source)
        || beans.isImmutable(source)
        || !factory.containsSingleton(source)
        || beans.analysisOf(source).isOpaque
        || !beans.analysisOf(source).initialisation().isEmpty()) {
      return affected;
    }
    List<String> copied =
        beans.changedProperties(source, from, reads.live()).stream()
            .filter(one -> fields.stream().anyMatch(one::flowsInto))
            .map(property -> property.name)
            .toList();
    List<String> named =
        affected.stream().filter(one -> BeanProperty.containsAny(copied, one)).toList();
    // If no name matches, the value has changed through a placeholder with another name.
    return named.isEmpty() && !copied.isEmpty() ? affected : named;
  }
}
