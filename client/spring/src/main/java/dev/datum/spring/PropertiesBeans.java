// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.ProxyConfig;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurationPackages;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindingPostProcessor;
import org.springframework.boot.context.properties.ConstructorBound;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/** Lets Spring bind new instances of the beans with @ConfigurationProperties. */
final class PropertiesBeans {
  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final Map<String, ConfigurationProperties> annotations = new LinkedHashMap<>();
  // The fields of each singleton as Spring has made it, at the start or for the last change.
  private final Map<String, Fields> made = new ConcurrentHashMap<>();
  // The static fields before any property was bound.
  private final Map<Class<?>, Fields> unbound = new ConcurrentHashMap<>();

  PropertiesBeans(DefaultListableBeanFactory factory, Reads reads) {
    this.factory = factory;
    this.reads = reads;
    for (String name : factory.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      // The proxy of a scoped bean has the annotation too.
      if (factory.containsBeanDefinition(name)
          && !factory.containsBeanDefinition(ScopedProxyUtils.getTargetBeanName(name))) {
        annotations.put(name, factory.findAnnotationOnBean(name, ConfigurationProperties.class));
      }
    }
  }

  Set<String> names() {
    return annotations.keySet();
  }

  void noteCreation(String name, Class<?> type) {
    if (annotations.containsKey(name)) {
      unbound.computeIfAbsent(type, Fields::staticOf);
    }
  }

  void noteInitialized(String name, Object bean) {
    if (annotations.containsKey(name)) {
      made.put(name, Fields.of(bean));
    }
  }

  boolean isImmutable(String name) {
    return factory.getBeanDefinition(name).getAttribute(BindMethod.class.getName())
        == BindMethod.VALUE_OBJECT;
  }

  /**
   * True for a singleton that gets new values while it runs. Spring Boot reads its own only once.
   * A library's object from a @Bean method, such as a pool, is no plain holder of values.
   */
  boolean isUpdated(String name) {
    if (!made.containsKey(name) || !factory.containsSingleton(name) || isImmutable(name)) {
      return false;
    }
    Class<?> type = typeOf(name);
    if (!hasFactoryMethod(name)) {
      return !type.getName().startsWith("org.springframework.boot.");
    }
    return !AutoCloseable.class.isAssignableFrom(type)
        && AutoConfigurationPackages.has(factory)
        && AutoConfigurationPackages.get(factory).stream().anyMatch(type.getName()::startsWith);
  }

  /** Binds and validates an instance that is no bean. Returns null if only Spring can make one. */
  Object bind(String name, Snapshot snapshot) {
    Class<?> type = typeOf(name);
    boolean needsNothing =
        Stream.of(type.getDeclaredConstructors()).anyMatch(one -> one.getParameterCount() == 0);
    if (!isImmutable(name) && (!needsNothing || Modifier.isAbstract(type.getModifiers()))) {
      return null;
    }
    Fields statics = Fields.staticOf(type);
    try {
      return reads.tryOut(snapshot, name, () -> bindNow(name, type));
    } catch (RuntimeException error) {
      throw Refusal.of(name, error);
    } finally {
      statics.writeTo(null);
    }
  }

  boolean hasFactoryMethod(String name) {
    return factory.getBeanDefinition(name).getFactoryMethodName() != null;
  }

  /** Lets Spring create, bind, validate and initialise a twin of the bean, beside the context. */
  Update prepare(String name, Snapshot snapshot, Collection<String> changed) {
    Class<?> type = typeOf(name);
    DefaultListableBeanFactory workshop = workshopFor(name);
    Fields staticsBefore = Fields.staticOf(type);
    Object twin;
    Fields statics;
    try {
      // No setter is called for a property that is gone, so its static field would stay.
      List<String> gone = changed.stream().filter(n -> snapshot.valuesOf(n).count() == 0).toList();
      unbound.getOrDefault(type, staticsBefore).writeTo(null, field -> isAmong(field, gone));
      twin = reads.tryOut(snapshot, name, () -> workshop.getBean(name));
      statics = Fields.staticOf(type);
    } catch (RuntimeException error) {
      throw Refusal.of(name, error);
    } finally {
      staticsBefore.writeTo(null);
    }
    Fields fresh = Fields.of(twin);
    Fields last = made.get(name);
    // The other fields keep what the application has put there since.
    Predicate<Field> differs =
        field ->
            !Objects.deepEquals(fresh.get(field), last.get(field))
                && fresh.get(field) != workshop
                && (isAmong(field, changed) || !isRandom(name, field));
    Runnable remember = () -> made.put(name, fresh);
    return new Update(name, workshop, twin, target(name), differs, statics, remember);
  }

  /** The singleton without its proxies, or null. */
  Object target(String name) {
    Object bean = factory.getSingleton(name);
    Object target = AopProxyUtils.getSingletonTarget(bean);
    return target == null ? bean : target;
  }

  Class<?> typeOf(String name) {
    Object bean = target(name);
    return ClassUtils.getUserClass(bean == null ? factory.getType(name) : bean.getClass());
  }

  private Object bindNow(String name, Class<?> type) {
    if (isImmutable(name)) {
      return ConstructorBound.from(factory, name, type);
    }
    return factory
        .getBean(ConfigurationPropertiesBindingPostProcessor.BEAN_NAME, BeanPostProcessor.class)
        .postProcessBeforeInitialization(BeanUtils.instantiateClass(type), name);
  }

  private DefaultListableBeanFactory workshopFor(String name) {
    DefaultListableBeanFactory workshop = new DefaultListableBeanFactory(factory);
    workshop.copyConfigurationFrom(factory);
    workshop.addEmbeddedValueResolver(factory::resolveEmbeddedValue);
    // The twin needs no proxy, and must get no events, messages or timers.
    workshop
        .getBeanPostProcessors()
        .removeIf(
            processor ->
                processor instanceof ProxyConfig
                    || processor instanceof SmartInitializingSingleton
                    || processor instanceof Refresher.Creations
                    || processor.getClass().getSimpleName().equals("ApplicationListenerDetector"));
    var definition = (RootBeanDefinition) factory.getMergedBeanDefinition(name);
    workshop.registerBeanDefinition(name, definition.cloneBeanDefinition());
    return workshop;
  }

  /** "${random.uuid}" gives another value each time, but has not changed. */
  private boolean isRandom(String bean, Field field) {
    String property = annotations.get(bean).prefix() + "." + field.getName();
    for (var source : ConfigurationPropertySources.get(factory.getBean(Environment.class))) {
      var found = source.getConfigurationProperty(dashed(property));
      if (found != null) {
        return found.getValue().toString().contains("${random.");
      }
    }
    return false;
  }

  private static ConfigurationPropertyName dashed(String property) {
    return Layer.relaxed(DataObjectPropertyName.toDashedForm(property));
  }

  private static boolean isAmong(Field field, Collection<String> properties) {
    String wanted = field.getName().toLowerCase(Locale.ROOT).replace("_", "");
    return properties.stream()
        .map(property -> property.toLowerCase(Locale.ROOT).replaceAll("[-_]", ""))
        .anyMatch(property -> List.of(property.split("[.\\[]")).contains(wanted));
  }
}
