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

/**
 * Finds the beans that a change disables, such as through {@code @ConditionalOnProperty}. A fresh
 * start would not create these beans, so they must not refuse the change.
 *
 * @param atStart the snapshot with which Spring has evaluated the conditions
 */
record ConditionChecker(ConfigurableApplicationContext context, ReadTracker reads, Snapshot atStart)
    implements ConditionContext {
  Set<String> disabledBy(Snapshot next) {
    Set<String> disabled = new HashSet<>();
    List<String> all = List.of(getBeanFactory().getBeanDefinitionNames());
    if (reads.isAnyReadByStart(next.changesSince(atStart))) {
      all.stream().filter(bean -> stopsMatching(bean, next)).forEach(disabled::add);
    }
    for (int known = 0; known < disabled.size(); ) {
      known = disabled.size();
      Set<Class<?>> imported = importedBy(disabled);
      disabled.addAll(all.stream().filter(it -> followsDisabled(it, disabled, imported)).toList());
    }
    return disabled;
  }

  /** True if the bean exists only because of a disabled bean, such as its configuration class. */
  private boolean followsDisabled(String bean, Set<String> disabled, Set<Class<?>> imported) {
    var factory = getBeanFactory();
    Class<?> type = factory.getType(bean, false);
    return disabled.contains(factory.getBeanDefinition(bean).getFactoryBeanName())
        || disabled.contains(ScopedProxyUtils.getTargetBeanName(bean))
        || type != null
            && imported.contains(ClassUtils.getUserClass(type))
            && disabled.containsAll(List.of(factory.getDependentBeans(bean)))
        || Stream.of(factory.getDependenciesForBean(bean)).anyMatch(disabled::contains)
            && metadataOf(bean).stream().anyMatch(ConditionChecker::needsOtherBeans);
  }

  private static boolean needsOtherBeans(AnnotatedTypeMetadata metadata) {
    return metadata.isAnnotated(ConditionalOnBean.class.getName())
        || metadata.isAnnotated(ConditionalOnSingleCandidate.class.getName());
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

  /** Returns the annotations of the bean's @Bean method, its class and the enclosing classes. */
  private List<AnnotatedTypeMetadata> metadataOf(String bean) {
    List<AnnotatedTypeMetadata> all = new ArrayList<>();
    if (getBeanFactory().getBeanDefinition(bean) instanceof AnnotatedBeanDefinition definition) {
      Stream.ofNullable(definition.getFactoryMethodMetadata()).forEach(all::add);
      try {
        String name = definition.getMetadata().getClassName();
        Class<?> beanClass = ClassUtils.forName(name, getClassLoader());
        Stream.<Class<?>>iterate(beanClass, Objects::nonNull, Class::getEnclosingClass)
            .map(AnnotationMetadata::introspect)
            .forEach(all::add);
      } catch (ClassNotFoundException | LinkageError missing) {
        Refresher.LOG.debug("The conditions of " + bean + " are not known", missing);
      }
    }
    return all;
  }

  private boolean stopsMatching(String bean, Snapshot next) {
    return metadataOf(bean).stream().anyMatch(metadata -> stopsMatching(metadata, next));
  }

  /** Compares both snapshots, because @ConditionalOnMissingBean fails once its bean exists. */
  private boolean stopsMatching(AnnotatedTypeMetadata metadata, Snapshot next) {
    try {
      return metadata.getAnnotations().stream(Conditional.class)
          .flatMap(one -> Stream.of(one.getClassArray("value")))
          .map(type -> (Condition) BeanUtils.instantiateClass(type))
          .anyMatch(one -> !matches(one, metadata, next) && matches(one, metadata, atStart));
    } catch (RuntimeException | LinkageError error) {
      Refresher.LOG.debug("A condition cannot be tried", error);
      return false;
    }
  }

  /** Avoids Spring Boot's matches(), which would write to the condition evaluation report. */
  private boolean matches(Condition condition, AnnotatedTypeMetadata metadata, Snapshot snapshot) {
    return reads.withSnapshot(
        snapshot,
        null,
        () ->
            condition instanceof SpringBootCondition ofBoot
                ? ofBoot.getMatchOutcome(this, metadata).isMatch()
                : condition.matches(this, metadata));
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
