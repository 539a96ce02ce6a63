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

/** Names the settings whose accepted values some part of the application does not have. */
final class Restarts {
  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final PropertiesBeans beans;
  // The last snapshot that a bean of properties has got completely, if that is not its first.
  private final Map<String, Snapshot> updated = new HashMap<>();
  // No rollback takes these back.
  private final Set<String> forGood = ConcurrentHashMap.newKeySet();

  Restarts(DefaultListableBeanFactory factory, Reads reads, PropertiesBeans beans) {
    this.factory = factory;
    this.reads = reads;
    this.beans = beans;
  }

  /** A complete update does not make up for an earlier one that was not. */
  void noteUpdate(String bean, Snapshot before, Snapshot after) {
    Snapshot last = updated.getOrDefault(bean, reads.births().getOrDefault(bean, before));
    if (reads.concerningBinding(bean, before.changesSince(last)).isEmpty()) {
      updated.put(bean, after);
    }
  }

  /** Spring ends no instance whose creation has failed, so what that has started goes on. */
  void noteRefusal(Map<String, Set<String>> renewed) {
    renewed.forEach(
        (bean, changed) -> {
          if (Callbacks.startsWork(beans.typeOf(bean), beans.definition(bean))) {
            add(List.copyOf(changed), bean, forGood);
          }
        });
  }

  /** Any thread may call this. */
  void keepForGood(Collection<String> properties) {
    properties.forEach(name -> forGood.add(settingOf(name)));
  }

  /** The beans in `kept` have @RefreshScope, but are not created again. */
  SortedSet<String> find(Set<String> kept, Snapshot atStart) {
    SortedSet<String> stale = new TreeSet<>(forGood);
    Map<Snapshot, List<String>> singletons = new IdentityHashMap<>();
    Map<Snapshot, Set<String>> changes = new IdentityHashMap<>();
    for (var born : reads.births().entrySet()) {
      String reader = born.getKey();
      Snapshot birth = born.getValue();
      Set<String> changed = changes.computeIfAbsent(birth, reads.live()::changesSince);
      boolean isStart = !factory.containsBeanDefinition(reader);
      boolean lasts = factory.containsSingleton(reader) || kept.contains(reader);
      if (reads.hasListed(reader) && (isStart || lasts)) {
        add(changed.stream().filter(it -> birth.valuesOf(it).count() == 0).toList(), reader, stale);
      }
      if (isStart) {
        add(reads.concerning(reader, changed), reader, stale);
        add(reads.concerningPrototypes(reader, changed), reader, stale);
      } else if (lasts) {
        Snapshot bound = updated.getOrDefault(reader, birth);
        Set<String> sinceBinding = changes.computeIfAbsent(bound, reads.live()::changesSince);
        add(reads.concerning(reader, changed), reader, stale);
        add(reads.concerningBinding(reader, sinceBinding), reader, stale);
        singletons.computeIfAbsent(birth, b -> new ArrayList<>()).add(reader);
      }
    }
    Set<String> sinceStart = changes.computeIfAbsent(atStart, reads.live()::changesSince);
    add(Ciphers.hidden(factory.getBean(ConfigurableEnvironment.class), sinceStart), "Cloud", stale);
    for (String bean : Cloud.scopedBeans(factory)) {
      if (Callbacks.readValues(beans.typeOf(bean))) {
        add(reads.concerningAtAll(bean, sinceStart), bean, stale);
      }
    }
    List<String> sources = new ArrayList<>(Cloud.scopedBeans(factory));
    sources.addAll(beans.names());
    singletons.forEach(
        (birth, names) ->
            sources.forEach(source -> addCopied(source, birth, changes.get(birth), names, stale)));
    return stale;
  }

  /** A list counts as one setting. */
  static String settingOf(String property) {
    return property.replaceFirst("\\[\\d+].*", "");
  }

  private static void add(List<String> properties, String reader, Set<String> to) {
    if (!properties.isEmpty()) {
      Refresher.LOG.debug(properties + " were read once, by " + reader);
    }
    properties.forEach(name -> to.add(settingOf(name)));
  }

  /** The singletons were created with `birth`. */
  private void addCopied(
      String source, Snapshot birth, Set<String> changed, List<String> singletons, Set<String> to) {
    List<String> concerned = reads.concerningAtAll(source, changed);
    if (concerned.isEmpty()) {
      return;
    }
    Copies copies = new Copies(factory, beans, source);
    for (String bean : singletons) {
      Set<Field> taken = copies.takenBy(bean);
      // A start would put the bean's own value over the new one.
      taken.addAll(copies.filledBy(bean));
      if (!taken.isEmpty()) {
        add(thoseIn(taken, source, birth, concerned), bean, to);
      }
    }
    for (String bean : carriersOf(source, new HashSet<>())) {
      Copies carried = new Copies(factory, beans, bean);
      Stream.concat(
              singletons.stream().filter(one -> !carried.takenBy(one).isEmpty()),
              reads.births().keySet().stream().filter(one -> keeps(one, bean, birth)))
          .forEach(one -> add(concerned, one + " through " + bean, to));
    }
  }

  private boolean keeps(String reader, String prototype, Snapshot birth) {
    return (!factory.containsBeanDefinition(reader) || factory.containsSingleton(reader))
        && reads.births().get(reader) == birth
        && reads.hasGot(reader, prototype);
  }

  /** The beans of other scopes that copy from the source, and so may hand its values on. */
  private Set<String> carriersOf(String source, Set<String> found) {
    Copies copies = new Copies(factory, beans, source);
    for (String bean : reads.births().keySet()) {
      if (factory.containsBeanDefinition(bean)
          && !beans.definition(bean).isSingleton()
          && !bean.equals(source)
          && !copies.takenBy(bean).isEmpty()
          && found.add(bean)) {
        carriersOf(bean, found);
      }
    }
    return found;
  }

  /** Only for a plain class with setters it is known which property fills which field. */
  private List<String> thoseIn(
      Set<Field> taken, String source, Snapshot from, List<String> concerned) {
    if (!beans.names().contains(source)
        || beans.isImmutable(source)
        || !factory.containsSingleton(source)
        || beans.recipeOf(source).isOpaque
        || !beans.recipeOf(source).initialisation().isEmpty()) {
      return concerned;
    }
    List<String> copied =
        beans.changedProperties(source, from, reads.live()).stream()
            .filter(one -> taken.stream().anyMatch(one::leadsTo))
            .map(property -> property.name)
            .toList();
    List<String> named = concerned.stream().filter(one -> Property.isPart(copied, one)).toList();
    // A value that comes through a placeholder has another name.
    return named.isEmpty() && !copied.isEmpty() ? concerned : named;
  }
}
