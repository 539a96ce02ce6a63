// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.annotation.AnnotatedBeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.autoconfigure.condition.SpringBootCondition;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;
import org.springframework.core.io.ResourceLoader;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.core.type.AnnotationMetadata;
import org.springframework.util.ClassUtils;

/** Finds the beans that a start with other properties would not have, and so would not check. */
final class Conditions implements ConditionContext {
  private final ConfigurableApplicationContext context;
  private final Reads reads;
  // Spring has chosen the beans with this one.
  private final Snapshot first;

  Conditions(ConfigurableApplicationContext context, Reads reads) {
    this.context = context;
    this.reads = reads;
    first = reads.live();
  }

  Set<String> lostWith(Snapshot next) {
    Set<String> lost = new HashSet<>();
    List<String> all = List.of(getBeanFactory().getBeanDefinitionNames());
    if (reads.concernsTheStart(next.changesSince(first))) {
      all.stream()
          .filter(bean -> placesOf(bean).stream().anyMatch(place -> turnsOff(place, next)))
          .forEach(lost::add);
    }
    for (int known = 0; known < lost.size(); ) {
      known = lost.size();
      Set<Class<?>> imported = importedBy(lost);
      all.stream().filter(bean -> goesWith(bean, lost, imported)).toList().forEach(lost::add);
    }
    return lost;
  }

  private boolean goesWith(String bean, Set<String> lost, Set<Class<?>> imported) {
    var factory = getBeanFactory();
    Class<?> type = factory.getType(bean, false);
    return lost.contains(factory.getBeanDefinition(bean).getFactoryBeanName())
        || lost.contains(ScopedProxyUtils.getTargetBeanName(bean))
        || type != null
            && imported.contains(ClassUtils.getUserClass(type))
            && lost.containsAll(List.of(factory.getDependentBeans(bean)))
        || Stream.of(factory.getDependenciesForBean(bean)).anyMatch(lost::contains)
            && placesOf(bean).stream().anyMatch(Conditions::needsOtherBeans);
  }

  private static boolean needsOtherBeans(AnnotatedTypeMetadata place) {
    return place.isAnnotated(ConditionalOnBean.class.getName())
        || place.isAnnotated(ConditionalOnSingleCandidate.class.getName());
  }

  private Set<Class<?>> importedBy(Set<String> beans) {
    Set<Class<?>> imported = new HashSet<>();
    for (String bean : beans) {
      if (getBeanFactory().getBeanDefinition(bean) instanceof AnnotatedBeanDefinition definition
          && definition.getFactoryMethodMetadata() == null) {
        Stream.of(Import.class, EnableConfigurationProperties.class)
            .flatMap(kind -> definition.getMetadata().getAnnotations().stream(kind))
            .forEach(one -> imported.addAll(List.of(one.getClassArray("value"))));
      }
    }
    return imported;
  }

  /** The bean's method, its class, and the classes around that. */
  private List<AnnotatedTypeMetadata> placesOf(String bean) {
    List<AnnotatedTypeMetadata> places = new ArrayList<>();
    if (getBeanFactory().getBeanDefinition(bean) instanceof AnnotatedBeanDefinition definition) {
      Stream.ofNullable(definition.getFactoryMethodMetadata()).forEach(places::add);
      try {
        String name = definition.getMetadata().getClassName();
        Class<?> home = ClassUtils.forName(name, getClassLoader());
        Stream.<Class<?>>iterate(home, Objects::nonNull, Class::getEnclosingClass)
            .map(AnnotationMetadata::introspect)
            .forEach(places::add);
      } catch (ClassNotFoundException | LinkageError missing) {
        Refresher.LOG.debug("The conditions of " + bean + " are not known", missing);
      }
    }
    return places;
  }

  /** A condition about other beans need not hold any more, so only a difference counts. */
  private boolean turnsOff(AnnotatedTypeMetadata place, Snapshot next) {
    try {
      return place.getAnnotations().stream(Conditional.class)
          .flatMap(one -> Stream.of(one.getClassArray("value")))
          .map(type -> (Condition) BeanUtils.instantiateClass(type))
          .anyMatch(one -> !holds(one, place, next) && holds(one, place, first));
    } catch (RuntimeException | LinkageError error) {
      Refresher.LOG.debug("A condition cannot be tried", error);
      return false;
    }
  }

  /** Spring Boot's matches() would also write to the application's report of conditions. */
  private boolean holds(Condition condition, AnnotatedTypeMetadata place, Snapshot snapshot) {
    return reads.tryOut(
        snapshot,
        null,
        () ->
            condition instanceof SpringBootCondition ofBoot
                ? ofBoot.getMatchOutcome(this, place).isMatch()
                : condition.matches(this, place));
  }

  @Override
  public BeanDefinitionRegistry getRegistry() {
    return (BeanDefinitionRegistry) getBeanFactory();
  }

  @Override
  public ConfigurableListableBeanFactory getBeanFactory() {
    return context.getBeanFactory();
  }

  @Override
  public Environment getEnvironment() {
    return context.getEnvironment();
  }

  @Override
  public ResourceLoader getResourceLoader() {
    return context;
  }

  @Override
  public ClassLoader getClassLoader() {
    return context.getClassLoader();
  }
}
