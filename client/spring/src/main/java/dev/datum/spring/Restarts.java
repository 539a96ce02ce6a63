// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ClassUtils;

/** Names the settings whose accepted values some part of the application does not have. */
final class Restarts {
  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final PropertiesBeans beans;

  Restarts(DefaultListableBeanFactory factory, Reads reads, PropertiesBeans beans) {
    this.factory = factory;
    this.reads = reads;
    this.beans = beans;
  }

  SortedSet<String> find() {
    SortedSet<String> stale = new TreeSet<>();
    Map<Snapshot, Set<String>> changes = new IdentityHashMap<>();
    reads
        .births()
        .forEach(
            (reader, birth) -> {
              Set<String> changed = changes.computeIfAbsent(birth, reads.live()::changesSince);
              if (changed.isEmpty()) {
                return;
              }
              if (!factory.containsBeanDefinition(reader)) {
                stale.addAll(staleSinceStart(reader, birth, changed));
              } else if (factory.containsSingleton(reader)) {
                stale.addAll(staleIn(reader, changed));
              }
            });
    return stale;
  }

  private List<String> staleSinceStart(String reader, Snapshot birth, Set<String> changed) {
    List<String> stale = new ArrayList<>(reads.concerning(reader, changed));
    stale.removeIf(name -> LogLevels.NAME.isAncestorOf(Layer.relaxed(name)));
    // Spring Cloud decrypts these once, into a property source of its own.
    changed.stream()
        .filter(
            name ->
                Stream.concat(birth.valuesOf(name), reads.live().valuesOf(name))
                    .anyMatch(value -> value.startsWith("{cipher}")))
        .forEach(stale::add);
    return stale;
  }

  private List<String> staleIn(String bean, Set<String> changed) {
    List<String> stale = new ArrayList<>();
    if (!beans.isUpdated(bean) || !methodsThatMadeBeans(bean).isEmpty()) {
      stale.addAll(reads.concerning(bean, changed));
    }
    for (String dependency : factory.getDependenciesForBean(bean)) {
      String target = ScopedProxyUtils.getTargetBeanName(dependency);
      String properties = beans.names().contains(target) ? target : dependency;
      if (beans.names().contains(properties)) {
        List<String> concerned = reads.concerning(properties, changed);
        if (!concerned.isEmpty() && hasCopied(bean, dependency, beans.typeOf(properties))) {
          stale.addAll(concerned);
        }
      }
    }
    return stale;
  }

  private boolean hasCopied(String bean, String dependency, Class<?> properties) {
    Object target = beans.target(bean);
    Set<String> more = methodsThatMadeBeans(bean);
    more.add(Objects.toString(factory.getBeanDefinition(bean).getInitMethodName()));
    if (beans.hasFactoryMethod(bean) && factoryHasCopied(bean, properties)) {
      return true;
    }
    return !Fields.of(target).holds(factory.getSingleton(dependency))
        || Copies.areMade(ClassUtils.getUserClass(target), properties, more);
  }

  private boolean factoryHasCopied(String bean, Class<?> properties) {
    Method method =
        ((RootBeanDefinition) factory.getMergedBeanDefinition(bean)).getResolvedFactoryMethod();
    return method == null
        || Copies.areMade(method.getDeclaringClass(), properties, Set.of(method.getName()));
  }

  /** The @Bean methods of a configuration class whose results last. */
  private Set<String> methodsThatMadeBeans(String configuration) {
    return Stream.of(factory.getBeanDefinitionNames())
        .map(factory::getBeanDefinition)
        .filter(one -> one.isSingleton() && configuration.equals(one.getFactoryBeanName()))
        .map(BeanDefinition::getFactoryMethodName)
        .collect(Collectors.toCollection(HashSet::new));
  }
}
