// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindingPostProcessor;
import org.springframework.boot.context.properties.ConstructorBound;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/** Lets Spring bind new instances of the beans with @ConfigurationProperties. */
final class PropertiesBeans {
  /**
   * `instance` belongs in the {@link Settings}, and `update` changes the running bean. Both may be
   * null. With `isComplete`, that bean is then as a start would make it.
   */
  record Trial(Object instance, Update update, boolean isComplete) {}

  // The others would give a twin proxies, timers or events, or record it in place of the bean.
  private static final String PROCESSORS_OF_TWINS =
      "(Autowired|Common)AnnotationBeanPostProcessor|ApplicationContextAwareProcessor"
          + "|ConfigurationPropertiesBindingPostProcessor";

  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final Map<String, String> prefixes = new LinkedHashMap<>();
  // By name and class, because a @Bean method may declare another class than it returns.
  private final Map<List<?>, Recipe> recipes = new ConcurrentHashMap<>();

  PropertiesBeans(DefaultListableBeanFactory factory, Reads reads) {
    this.factory = factory;
    this.reads = reads;
    for (String name : factory.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      // The proxy of a scoped bean has the annotation too.
      if (factory.containsBeanDefinition(name)
          && !factory.containsBeanDefinition(ScopedProxyUtils.getTargetBeanName(name))) {
        prefixes.put(
            name, factory.findAnnotationOnBean(name, ConfigurationProperties.class).prefix());
      }
    }
  }

  Set<String> names() {
    return prefixes.keySet();
  }

  /** Call it before a bean is bound, so that the recipe gets the static fields' first values. */
  Recipe recipeOf(String name, Class<?> type) {
    return recipes.computeIfAbsent(List.of(name, type), key -> new Recipe(type, definition(name)));
  }

  Recipe recipeOf(String name) {
    return recipeOf(name, typeOf(name));
  }

  RootBeanDefinition definition(String name) {
    return (RootBeanDefinition) factory.getMergedBeanDefinition(name);
  }

  boolean isImmutable(String name) {
    return definition(name).getAttribute(BindMethod.class.getName()) == BindMethod.VALUE_OBJECT;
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

  /** Binds and validates an instance that is no bean. Returns null if only Spring can make one. */
  Object bind(String name, Snapshot snapshot) {
    return keepingStatics(name, () -> bindNow(name, snapshot));
  }

  /** Throws a {@link Refusal} if the bean could not start with `next`. */
  Trial tryOut(String name, Snapshot next) {
    Recipe recipe = recipeOf(name);
    boolean isPlain = !recipe.hasFactoryMethod() && recipe.hasPlainConstructor();
    boolean hasTwin = isUpdated(name) && recipe.needsSpring() && recipe.isRepeatable();
    Object instance = keepingStatics(name, () -> bindUnlessItNeedsSpring(name, next));
    Object setting = definition(name).getFactoryMethodName() == null ? instance : null;
    boolean hasOnlyStatics = !definition(name).isSingleton() && !recipe.unbound.names().isEmpty();
    if (!hasTwin && !(isPlain && instance != null && (isUpdated(name) || hasOnlyStatics))) {
      return new Trial(setting, null, false);
    }
    var before = textsOf(name, reads.live());
    var after = textsOf(name, next);
    List<Property> properties = differing(recipe, before, after);
    Update update = new Update(target(name), recipe, properties, hasTwin);
    BiFunction<Snapshot, Set<Field>, Update.State> stateWith =
        (snapshot, reset) ->
            keepingStatics(
                name,
                () -> {
                  recipe.unbound.only((field, value) -> reset.contains(field)).writeTo(null);
                  Object made = hasTwin ? makeTwin(name, snapshot) : bindNow(name, snapshot);
                  return update.stateOf(made);
                });
    Update.State old = stateWith.apply(reads.live(), Set.of());
    boolean isComplete =
        hasTwin
            ? update.leaveOutRandom(old, stateWith.apply(reads.live(), Set.of()))
            : !recipe.needsSpring() && properties.stream().allMatch(Property::canBeUpdated);
    Set<Field> gone = new HashSet<>();
    for (Property property : properties) {
      var names = after.getOrDefault(property.name, Map.of()).keySet();
      if (names.isEmpty()) {
        // No setter is called for a property that is gone, so its static field would stay.
        gone.addAll(property.statics());
      }
      if (!names.containsAll(before.getOrDefault(property.name, Map.of()).keySet())) {
        isComplete &= !recipe.mayKeepEntries(names.isEmpty() ? Set.of() : property.statics());
      }
    }
    update.setStates(old, stateWith.apply(next, gone));
    return new Trial(setting, update, isComplete);
  }

  /** It compares texts, because a change may come through a placeholder, or be overridden. */
  List<Property> changedProperties(String name, Snapshot before, Snapshot after) {
    return differing(recipeOf(name), textsOf(name, before), textsOf(name, after));
  }

  private static List<Property> differing(Recipe recipe, Map<String, ?> old, Map<String, ?> now) {
    return Stream.concat(old.keySet().stream(), now.keySet().stream())
        .distinct()
        .filter(first -> !Likeness.areAlike(old.get(first), now.get(first)))
        .map(first -> new Property(recipe, first))
        .toList();
  }

  /** Spring Boot reads its own properties only once. A map has no setters. */
  private boolean isUpdated(String name) {
    Object bean = target(name);
    return bean != null
        && !isImmutable(name)
        && !(bean instanceof Map || bean instanceof Collection)
        && !bean.getClass().getName().startsWith("org.springframework.boot.");
  }

  /** By the first part behind the prefix, and then by the full name as it is written. */
  private Map<String, Map<String, String>> textsOf(String bean, Snapshot snapshot) {
    var prefix = ConfigurationPropertyName.of(prefixes.get(bean));
    return reads.tryOut(snapshot, null, () -> textsBelow(prefix));
  }

  private Map<String, Map<String, String>> textsBelow(ConfigurationPropertyName prefix) {
    Environment environment = factory.getBean(Environment.class);
    Map<String, Map<String, String>> texts = new LinkedHashMap<>();
    int first = prefix.getNumberOfElements();
    for (var source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource listed) {
        for (ConfigurationPropertyName name : listed.filter(prefix::isAncestorOf)) {
          var property = source.getConfigurationProperty(name);
          if (property != null) {
            // "${random.uuid}" gives another value each time, but has not changed.
            String text = property.getValue().toString().replace("${random.", "{random.");
            String written =
                IntStream.range(first + 1, name.getNumberOfElements())
                    .mapToObj(i -> "." + name.getElement(i, Form.ORIGINAL))
                    .collect(Collectors.joining());
            // Spring takes a list from one source, so the source counts too.
            texts
                .computeIfAbsent(name.getElement(first, Form.UNIFORM), n -> new LinkedHashMap<>())
                .put(listed.getUnderlyingSource() + written, environment.resolvePlaceholders(text));
          }
        }
      }
    }
    return texts;
  }

  private <T> T keepingStatics(String name, Supplier<T> work) {
    Fields statics = Fields.of(null, recipeOf(name).unbound.names());
    try {
      return work.get();
    } catch (RuntimeException error) {
      throw Refusal.of(name, error);
    } finally {
      statics.writeTo(null);
    }
  }

  /** A @Bean method or an injection may set what the validation needs. Then nothing is known. */
  private Object bindUnlessItNeedsSpring(String name, Snapshot next) {
    try {
      return bindNow(name, next);
    } catch (RuntimeException error) {
      try {
        bindNow(name, reads.births().getOrDefault(name, reads.live()));
      } catch (RuntimeException failsAlways) {
        return null;
      }
      throw error;
    }
  }

  private Object bindNow(String name, Snapshot snapshot) {
    Class<?> type = typeOf(name);
    if (isImmutable(name)) {
      return reads.tryOut(snapshot, name, () -> ConstructorBound.from(factory, name, type));
    }
    if (!recipeOf(name).hasPlainConstructor()) {
      return null;
    }
    BeanPostProcessor binder =
        factory.getBean(
            ConfigurationPropertiesBindingPostProcessor.BEAN_NAME, BeanPostProcessor.class);
    return reads.tryOut(
        snapshot,
        name,
        () -> binder.postProcessBeforeInitialization(BeanUtils.instantiateClass(type), name));
  }

  /** Lets Spring create, bind, validate and initialise one more such bean, beside the context. */
  private Object makeTwin(String name, Snapshot snapshot) {
    DefaultListableBeanFactory workshop = new DefaultListableBeanFactory(factory);
    workshop.copyConfigurationFrom(factory);
    workshop.addEmbeddedValueResolver(factory::resolveEmbeddedValue);
    workshop
        .getBeanPostProcessors()
        .removeIf(processor -> !processor.getClass().getSimpleName().matches(PROCESSORS_OF_TWINS));
    workshop.registerBeanDefinition(name, definition(name).cloneBeanDefinition());
    return reads.tryOut(snapshot, name, () -> workshop.getBean(name));
  }
}
