// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.util.ClassUtils;

/** Calls Spring Cloud by reflection, because the application may lack that library. */
final class SpringCloud {
  static final String REFRESH_SCOPE = "refresh";
  private static final String PACKAGE = "org.springframework.cloud.";

  private SpringCloud() {}

  /** True if Spring Cloud's own refresh is on the current thread's stack. */
  static boolean isRefreshing() {
    String prefix = PACKAGE + "context.refresh.";
    return StackWalker.getInstance()
        .walk(all -> all.anyMatch(caller -> caller.getClassName().startsWith(prefix)));
  }

  /** Returns the names of the beans with @RefreshScope, without the names of their proxies. */
  static List<String> scopedBeans(ConfigurableListableBeanFactory factory) {
    return Stream.of(factory.getBeanDefinitionNames())
        .filter(name -> REFRESH_SCOPE.equals(factory.getBeanDefinition(name).getScope()))
        .toList();
  }

  /** True if the property spring.cloud.refresh.never-refreshable names the bean or its class. */
  static boolean isNeverRefreshed(Environment environment, String bean, Class<?> type) {
    return Binder.get(environment)
        .bind("spring.cloud.refresh.never-refreshable", Bindable.setOf(String.class))
        .map(names -> names.contains(bean) || names.contains(type.getName()))
        .orElse(false);
  }

  /** Returns the properties set through /actuator/env, which hide Datum's until a restart. */
  static Set<String> overrides(ConfigurableEnvironment environment) {
    return environment.getPropertySources().get("manager") instanceof MapPropertySource source
        ? Set.of(source.getPropertyNames())
        : Set.of();
  }

  static void publishRefresh(ConfigurableApplicationContext context) {
    if (context.getBeanFactory().getRegisteredScope(REFRESH_SCOPE) != null) {
      String event = PACKAGE + "context.scope.refresh.RefreshScopeRefreshedEvent";
      context.publishEvent(
          BeanUtils.instantiateClass(ClassUtils.resolveClassName(event, context.getClassLoader())));
    }
  }

  /**
   * Publishes an EnvironmentChangeEvent. `source` must not be the context, or Spring Cloud would
   * bind and initialise every properties bean a second time.
   */
  static void publishChange(
      ConfigurableApplicationContext context, Object source, Set<String> names) {
    String event = PACKAGE + "context.environment.EnvironmentChangeEvent";
    if (ClassUtils.isPresent(event, context.getClassLoader())) {
      Class<?> type = ClassUtils.resolveClassName(event, context.getClassLoader());
      var constructor = ClassUtils.getConstructorIfAvailable(type, Object.class, Set.class);
      context.publishEvent(BeanUtils.instantiateClass(constructor, source, names));
    }
  }
}
