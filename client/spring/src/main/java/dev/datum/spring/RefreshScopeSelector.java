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

/** Selects the beans with @RefreshScope that a change affects and that can be recreated safely. */
final class RefreshScopeSelector {
  // The beans that keep their instance, so that their changed properties need a restart.
  final Set<String> excluded = new HashSet<>();
  private final DefaultListableBeanFactory factory;
  private final ReadTracker reads;
  private final PropertiesBeans beans;
  // A copy of the dependencies, because Spring forgets a bean's dependents when it is destroyed.
  private final Map<String, Set<String>> dependencies = new HashMap<>();
  private final Set<String> excludedUntilRestart = new HashSet<>();

  RefreshScopeSelector(
      DefaultListableBeanFactory factory, ReadTracker reads, PropertiesBeans beans) {
    this.factory = factory;
    this.reads = reads;
    this.beans = beans;
  }

  /** These beans have missed a change, so a new instance could fail a later, unrelated change. */
  void excludeUntilRestart(Set<String> missed) {
    excludedUntilRestart.addAll(missed);
    excluded.addAll(missed);
  }

  /**
   * Returns the beans to recreate, each before its dependencies, with the changed properties that
   * the bean may use. A disabled bean is left out, because its properties may be gone.
   */
  Map<String, Set<String>> recreatedBy(Set<String> changed, Set<String> disabled) {
    List<String> candidates = new ArrayList<>(SpringCloud.scopedBeans(factory));
    excluded.retainAll(excludedUntilRestart);
    candidates.stream()
        .filter(it -> disabled.contains(it) || cannotBeRecreated(it))
        .forEach(excluded::add);
    candidates.removeAll(excluded);
    for (String bean : factory.getBeanDefinitionNames()) {
      dependencies
          .computeIfAbsent(bean, name -> new HashSet<>())
          .addAll(List.of(factory.getDependenciesForBean(bean)));
    }
    Set<String> sources = new HashSet<>(beans.affectedBy(changed));
    Set<String> found = new HashSet<>();
    for (int known = -1; known < found.size(); ) {
      known = found.size();
      for (String bean : candidates) {
        if (!found.contains(bean) && isAffected(bean, changed, sources)) {
          found.add(bean);
          sources.add(bean);
        }
      }
    }
    Map<String, Integer> ranks = new HashMap<>();
    candidates.forEach(bean -> ranks.put(bean, countDependencies(bean)));
    candidates.sort(Comparator.comparing(bean -> -ranks.get(bean)));
    Map<String, Set<String>> recreated = new LinkedHashMap<>();
    for (String bean : candidates) {
      if (found.contains(bean)) {
        List<String> read = reads.readByBean(bean, changed);
        recreated.put(bean, read.isEmpty() ? changed : new HashSet<>(read));
      }
    }
    return recreated;
  }

  boolean hasDestroyMethod(String bean) {
    return BeanCallbacks.hasDestroyMethod(beans.typeOf(bean), beans.definition(bean));
  }

  private int countDependencies(String bean) {
    Set<String> visited = new HashSet<>();
    dependsOn(bean, Set.of(), visited);
    return visited.size();
  }

  private boolean cannotBeRecreated(String bean) {
    CopyFinder copies = new CopyFinder(factory, beans, bean);
    return singletons().anyMatch(one -> !copies.assignedBy(one).isEmpty())
        || beans.names().contains(bean) && beans.analysisOf(bean).sharesDefaults
        || copies.readsAndWritesStatic()
        || BeanCallbacks.cannotBeRecreated(beans.typeOf(bean), beans.definition(bean));
  }

  private Stream<String> singletons() {
    return reads.createdWith.keySet().stream()
        .filter(bean -> factory.containsBeanDefinition(bean) && factory.containsSingleton(bean));
  }

  private boolean isAffected(String bean, Set<String> changed, Set<String> sources) {
    return !reads.readByBean(bean, changed).isEmpty()
        || reads.hasListed(bean)
        || mayReadLater(bean)
        || dependsOn(bean, sources, new HashSet<>())
        || sources.stream()
            .anyMatch(it -> !new CopyFinder(factory, beans, it).copiedBy(bean).isEmpty());
  }

  private boolean dependsOn(String bean, Set<String> sources, Set<String> visited) {
    String target = ScopedProxyUtils.getTargetBeanName(bean);
    String real = factory.containsBeanDefinition(target) ? target : bean;
    return sources.contains(real)
        || visited.add(real)
            && dependencies.getOrDefault(real, Set.of()).stream()
                .anyMatch(other -> dependsOn(other, sources, visited));
  }

  /** True if the bean holds the Environment or the context, and so may read any property later. */
  private boolean mayReadLater(String bean) {
    Class<?> type = beans.typeOf(bean);
    try {
      return !Bytecode.isSpringClass(type)
          && FieldValues.declaredBy(type).stream()
              .filter(field -> !Bytecode.isSpringClass(field.getDeclaringClass()))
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
