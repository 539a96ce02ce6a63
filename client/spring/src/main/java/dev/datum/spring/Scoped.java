// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.core.env.Environment;

/** Decides which beans with @RefreshScope a change creates again. */
final class Scoped {
  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final PropertiesBeans beans;
  // Spring forgets who has used a record when that is created again.
  private final Map<String, Set<String>> dependencies = new HashMap<>();
  // Those that only a restart renews.
  private final Set<String> lasting = new HashSet<>();
  private final Set<String> keptForGood = new HashSet<>();

  Scoped(DefaultListableBeanFactory factory, Reads reads, PropertiesBeans beans) {
    this.factory = factory;
    this.reads = reads;
    this.beans = beans;
  }

  /** These have missed a change, so nobody knows whether a new instance would work. */
  void keepForGood(Set<String> missed) {
    keptForGood.addAll(missed);
    lasting.addAll(missed);
  }

  Set<String> lasting() {
    return lasting;
  }

  /**
   * Returns each bean before those that it uses, with the changed properties that it may use. A new
   * instance of a bean in `lost` would lack properties.
   */
  Map<String, Set<String>> renewedBy(Set<String> changed, Set<String> lost) {
    List<String> others = new ArrayList<>(Cloud.scopedBeans(factory));
    lasting.retainAll(keptForGood);
    others.stream().filter(it -> lost.contains(it) || needsFirstInstance(it)).forEach(lasting::add);
    others.removeAll(lasting);
    for (String bean : factory.getBeanDefinitionNames()) {
      dependencies
          .computeIfAbsent(bean, name -> new HashSet<>())
          .addAll(List.of(factory.getDependenciesForBean(bean)));
    }
    Set<String> sources = new HashSet<>(beans.concernedBy(changed));
    Set<String> found = new HashSet<>();
    for (int known = -1; known < found.size(); ) {
      known = found.size();
      for (String bean : others) {
        if (!found.contains(bean) && isConcerned(bean, changed, sources)) {
          found.add(bean);
          sources.add(bean);
        }
      }
    }
    Map<String, Integer> ranks = new HashMap<>();
    others.forEach(bean -> ranks.put(bean, countUsedBy(bean)));
    others.sort(Comparator.comparing(bean -> -ranks.get(bean)));
    Map<String, Set<String>> renewed = new LinkedHashMap<>();
    for (String bean : others) {
      if (found.contains(bean)) {
        List<String> read = reads.concerningAtAll(bean, changed);
        renewed.put(bean, read.isEmpty() ? changed : new HashSet<>(read));
      }
    }
    return renewed;
  }

  boolean hasEnd(String bean) {
    return Callbacks.hasEnd(beans.typeOf(bean), beans.definition(bean));
  }

  private int countUsedBy(String bean) {
    Set<String> seen = new HashSet<>();
    reaches(bean, Set.of(), seen);
    return seen.size();
  }

  private boolean needsFirstInstance(String bean) {
    Copies copies = new Copies(factory, beans, bean);
    return singletons().anyMatch(one -> !copies.filledBy(one).isEmpty())
        || beans.names().contains(bean) && beans.recipeOf(bean).sharesDefaults
        || copies.buildsOnStatics()
        || Callbacks.needFirstInstance(beans.typeOf(bean), beans.definition(bean));
  }

  private Stream<String> singletons() {
    return reads.births().keySet().stream()
        .filter(bean -> factory.containsBeanDefinition(bean) && factory.containsSingleton(bean));
  }

  private boolean isConcerned(String bean, Set<String> changed, Set<String> sources) {
    return !reads.concerningAtAll(bean, changed).isEmpty()
        || reads.hasListed(bean)
        || mayReadLater(bean)
        || reaches(bean, sources, new HashSet<>())
        || sources.stream().anyMatch(it -> !new Copies(factory, beans, it).takenBy(bean).isEmpty());
  }

  private boolean reaches(String bean, Set<String> sources, Set<String> seen) {
    String target = ScopedProxyUtils.getTargetBeanName(bean);
    String real = factory.containsBeanDefinition(target) ? target : bean;
    return sources.contains(real)
        || seen.add(real)
            && dependencies.getOrDefault(real, Set.of()).stream()
                .anyMatch(other -> reaches(other, sources, seen));
  }

  private boolean mayReadLater(String bean) {
    Class<?> type = beans.typeOf(bean);
    try {
      return !Code.isOfSpring(type)
          && Fields.declaredBy(type).stream()
              .filter(field -> !Code.isOfSpring(field.getDeclaringClass()))
              .map(Field::getType)
              .anyMatch(
                  held ->
                      Environment.class.isAssignableFrom(held)
                          || BeanFactory.class.isAssignableFrom(held));
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return true;
    }
  }
}
