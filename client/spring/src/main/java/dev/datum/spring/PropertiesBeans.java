// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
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
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/** Lets Spring bind new instances of the beans with @ConfigurationProperties. */
final class PropertiesBeans {
  /**
   * `instance` belongs in the {@link Settings}, and `update` changes the running bean. Both may be
   * null. With `isComplete`, that bean is then as a start would make it. Without `isBound`, Spring
   * has not seen the values.
   */
  record Trial(Object instance, Update update, boolean isComplete, boolean isBound) {}

  private final DefaultListableBeanFactory factory;
  private final Reads reads;
  private final Map<String, ConfigurationPropertyName> prefixes = new LinkedHashMap<>();
  // By name and class, because a @Bean method may declare another class than it returns.
  private final Map<List<?>, Recipe> recipes = new ConcurrentHashMap<>();
  // A post processor may put a wrapper in the place of the instance that Spring has bound.
  private final Map<String, Class<?>> boundTypes = new ConcurrentHashMap<>();

  PropertiesBeans(DefaultListableBeanFactory factory, Reads reads) {
    this.factory = factory;
    this.reads = reads;
    for (String name : factory.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      // The proxy of a scoped bean has the annotation too.
      if (factory.containsBeanDefinition(name)
          && !factory.containsBeanDefinition(ScopedProxyUtils.getTargetBeanName(name))) {
        String prefix = factory.findAnnotationOnBean(name, ConfigurationProperties.class).prefix();
        prefixes.put(name, Layer.relaxed(prefix));
      }
    }
  }

  Set<String> names() {
    return prefixes.keySet();
  }

  /** A class may refuse a name that it does not read, or check itself against another class. */
  List<String> concernedBy(Set<String> changed) {
    Predicate<String> isDirect =
        name ->
            !reads.concerningAtAll(name, changed).isEmpty()
                || changed.stream().map(Layer::relaxed).anyMatch(prefixes.get(name)::isAncestorOf);
    return names().stream()
        .filter(name -> isDirect.test(name) || injectedInto(name).stream().anyMatch(isDirect))
        .toList();
  }

  /** Call it before a bean is bound, so that the recipe gets the static fields' first values. */
  void noteType(String name, Class<?> type) {
    boundTypes.put(name, type);
    recipeOf(name);
  }

  Recipe recipeOf(String name) {
    Class<?> type = typeOf(name);
    return recipes.computeIfAbsent(List.of(name, type), key -> new Recipe(type, definition(name)));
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
    if (boundTypes.containsKey(name)) {
      return boundTypes.get(name);
    }
    Object bean = target(name);
    return ClassUtils.getUserClass(bean == null ? factory.getType(name) : bean.getClass());
  }

  /** Those of all beans, also without properties. */
  Stream<Class<?>> createdTypes() {
    return reads.births().keySet().stream()
        .filter(factory::containsBeanDefinition)
        .filter(name -> factory.containsSingleton(name) || factory.getType(name) != null)
        .map(this::typeOf);
  }

  /** Binds and validates an instance that is no bean. Returns null if only Spring can make one. */
  Object bind(String name, Snapshot snapshot) {
    return keepingStatics(name, () -> bindNow(name, snapshot));
  }

  /** Throws a {@link Refusal} if the bean could not start with `next`. */
  Trial tryOut(String name, Snapshot from, Snapshot next) {
    try {
      return plan(name, from, next);
    } catch (LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The bean " + name + " cannot be updated", needsMissingClasses);
      return new Trial(null, null, false, false);
    }
  }

  private Trial plan(String name, Snapshot from, Snapshot next) {
    Recipe recipe = recipeOf(name);
    boolean isPlain = !recipe.hasFactoryMethod() && recipe.hasPlainConstructor();
    boolean hasTwin = hasTwin(name);
    Object instance = bindIfPossible(name, next, reads.births().getOrDefault(name, from));
    Object setting = definition(name).getFactoryMethodName() == null ? instance : null;
    boolean hasOnlyStatics = !definition(name).isSingleton() && !recipe.unbound.names().isEmpty();
    if (!hasTwin && !(isPlain && instance != null && (isUpdated(name) || hasOnlyStatics))) {
      return new Trial(setting, null, false, instance != null && !recipe.sharesDefaults);
    }
    Texts before = textsOf(name, from);
    Texts after = textsOf(name, next);
    List<Property> properties = new ArrayList<>(after.changesSince(before, recipe));
    // A converter may read another property, and so make another value of the same text.
    if (instance != null && hasReadElsewhere(name, next.changesSince(from))) {
      Object one = bindIfPossible(name, from, from);
      Object again = bindIfPossible(name, from, from);
      after
          .sameAs(before, recipe)
          .filter(it -> one != null && it.isAlikeIn(one, again) && !it.isAlikeIn(one, instance))
          .forEach(properties::add);
    }
    // A bean that is also a nested property of this one gets its own update.
    for (String other : isUpdated(name) ? injectedInto(name) : List.<String>of()) {
      Set<Field> places = Fields.holding(target(name), factory.getSingleton(other)).names();
      properties.removeIf(property -> places.contains(property.field));
    }
    Update update = new Update(target(name), recipe, properties, hasTwin);
    BiFunction<Snapshot, Set<Field>, Update.State> stateWith =
        (snapshot, reset) ->
            keepingStatics(
                name,
                () -> {
                  recipe.unbound.only((field, value) -> reset.contains(field)).writeTo(null);
                  return update.stateOf(
                      hasTwin
                          ? makeTwin(name, snapshot, standIns(name, snapshot))
                          : bindNow(name, snapshot));
                });
    Update.State old = stateWith.apply(from, Set.of());
    boolean isAsMade = update.leaveOutAltered(old);
    if (isProcessed(recipe, !isAsMade)) {
      return new Trial(setting, null, false, instance != null);
    }
    boolean isComplete =
        hasTwin
            ? update.leaveOutRandom(old, stateWith.apply(from, Set.of()))
            : !recipe.needsSpring() && properties.stream().allMatch(Property::canBeUpdated);
    isComplete &= isAsMade;
    Set<Field> gone = new HashSet<>();
    for (Property property : properties) {
      Set<String> names = after.namesOf(property);
      if (names.isEmpty()) {
        // No setter is called for a property that is gone, so its static field would stay.
        gone.addAll(property.statics());
      }
      if (!names.containsAll(before.namesOf(property))) {
        isComplete &= !recipe.mayKeepEntries(names.isEmpty() ? Set.of() : property.statics());
      }
    }
    update.setStates(old, stateWith.apply(next, gone));
    return new Trial(setting, update, isComplete, true);
  }

  List<Property> changedProperties(String name, Snapshot before, Snapshot after) {
    return textsOf(name, after).changesSince(textsOf(name, before), recipeOf(name));
  }

  /** A @Bean method or an injection may set what the binding needs. Then this returns null. */
  Object bindIfPossible(String name, Snapshot trial, Snapshot good) {
    try {
      return bind(name, trial);
    } catch (Refusal refusal) {
      try {
        bind(name, good);
      } catch (Refusal failsAlways) {
        return null;
      }
      throw refusal;
    }
  }

  private boolean hasReadElsewhere(String name, Set<String> changed) {
    return !reads.concerningBinding(name, changed).stream()
        .map(Layer::relaxed)
        .allMatch(prefixes.get(name)::isAncestorOf);
  }

  /** The other singletons of properties that the bean has got. */
  private List<String> injectedInto(String name) {
    return Stream.of(factory.getDependenciesForBean(name))
        .filter(other -> names().contains(other) && factory.containsSingleton(other))
        .toList();
  }

  /** True if a foreign post processor, which no twin gets, may set the bean's properties. */
  private boolean isProcessed(Recipe recipe, boolean hasOtherValues) {
    return factory.getBeanPostProcessors().stream()
        .map(Object::getClass)
        .filter(type -> !Code.isOfSpring(type) && type != Refresher.Creations.class)
        .anyMatch(type -> hasOtherValues || recipe.isSetBy(type));
  }

  /** Spring Boot reads its own properties only once. A map has no setters. */
  private boolean isUpdated(String name) {
    Object bean = target(name);
    return typeOf(name).isInstance(bean)
        && !isImmutable(name)
        && !recipeOf(name).isOpaque
        && !Cloud.isNeverRefreshed(factory.getBean(Environment.class), name, typeOf(name))
        && !(bean instanceof Map || bean instanceof Collection)
        && !bean.getClass().getName().startsWith("org.springframework.boot.");
  }

  private Texts textsOf(String bean, Snapshot snapshot) {
    Environment environment = factory.getBean(Environment.class);
    return reads.tryOut(snapshot, null, () -> new Texts(environment, prefixes.get(bean)));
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

  private Object bindNow(String name, Snapshot snapshot) {
    Class<?> type = typeOf(name);
    if (isImmutable(name)) {
      return reads.tryOut(snapshot, name, () -> ConstructorBound.from(factory, name, type));
    }
    if (recipeOf(name).sharesDefaults && boundTypes.containsKey(name)) {
      return factory.getBean(name);
    }
    return bindWithSetters(name, snapshot);
  }

  /** Only accepted values may get into a shared default, because nothing takes them out. */
  Object bindWithSetters(String name, Snapshot snapshot) {
    Class<?> type = typeOf(name);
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

  /** For each injected bean that still has other properties, an instance with these. */
  private Map<Object, Object> standIns(String name, Snapshot snapshot) {
    Map<Object, Object> all = new IdentityHashMap<>();
    for (String other : injectedInto(name)) {
      if (!changedProperties(other, reads.live(), snapshot).isEmpty()) {
        Object standIn =
            hasTwin(other)
                ? keepingStatics(other, () -> makeTwin(other, snapshot, Map.of()))
                : bindIfPossible(other, snapshot, reads.live());
        Stream.ofNullable(standIn).forEach(one -> all.put(factory.getSingleton(other), one));
      }
    }
    return all;
  }

  private boolean hasTwin(String name) {
    return isUpdated(name) && recipeOf(name).needsSpring() && recipeOf(name).isRepeatable();
  }

  private Object makeTwin(String name, Snapshot snapshot, Map<Object, Object> standIns) {
    return reads.tryOut(snapshot, name, () -> new Workshop(factory, standIns).make(name));
  }
}
