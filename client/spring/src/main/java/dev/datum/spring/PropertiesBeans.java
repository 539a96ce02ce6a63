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

/**
 * Runs the trial of a change for the properties beans, which have {@code @ConfigurationProperties}.
 * Spring binds new instances with the old and the new values, and their difference becomes a {@link
 * BeanUpdate}. If a bean needs injection or initialisation, a {@link TrialBeanFactory} creates
 * these instances, the trial beans.
 */
final class PropertiesBeans {
  /**
   * `instance` goes into the {@link Settings}, and `update` changes the running bean. Both may be
   * null. `isComplete` says that the update leaves the bean as a fresh start would. `isBound` says
   * that Spring has bound and validated the new values.
   */
  record TrialResult(Object instance, BeanUpdate update, boolean isComplete, boolean isBound) {}

  private final DefaultListableBeanFactory factory;
  private final ReadTracker reads;
  private final Map<String, ConfigurationPropertyName> prefixes = new LinkedHashMap<>();
  // The key is the bean's name and class, because a @Bean method may return a subclass.
  private final Map<List<?>, CreationAnalysis> analyses = new ConcurrentHashMap<>();
  // The classes that Spring has bound. A post processor may replace the bean with a wrapper.
  private final Map<String, Class<?>> boundTypes = new ConcurrentHashMap<>();

  PropertiesBeans(DefaultListableBeanFactory factory, ReadTracker reads) {
    this.factory = factory;
    this.reads = reads;
    for (String name : factory.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      // The proxy of a scoped bean has the annotation too.
      if (factory.containsBeanDefinition(name)
          && !factory.containsBeanDefinition(ScopedProxyUtils.getTargetBeanName(name))) {
        String prefix = factory.findAnnotationOnBean(name, ConfigurationProperties.class).prefix();
        prefixes.put(name, ImportedProperties.relaxed(prefix));
      }
    }
  }

  Set<String> names() {
    return prefixes.keySet();
  }

  /** Includes beans that may reject an unknown name, or validate against an affected bean. */
  List<String> affectedBy(Set<String> changed) {
    Predicate<String> isDirect =
        name ->
            !reads.readByBean(name, changed).isEmpty()
                || changed.stream()
                    .map(ImportedProperties::relaxed)
                    .anyMatch(prefixes.get(name)::isAncestorOf);
    return names().stream()
        .filter(name -> isDirect.test(name) || injectedInto(name).stream().anyMatch(isDirect))
        .toList();
  }

  /** Call this before the bean is bound, so that the analysis saves the static fields' defaults. */
  void recordType(String name, Class<?> type) {
    boundTypes.put(name, type);
    analysisOf(name);
  }

  CreationAnalysis analysisOf(String name) {
    Class<?> type = typeOf(name);
    return analyses.computeIfAbsent(
        List.of(name, type), key -> new CreationAnalysis(type, definition(name)));
  }

  RootBeanDefinition definition(String name) {
    return (RootBeanDefinition) factory.getMergedBeanDefinition(name);
  }

  boolean isImmutable(String name) {
    return definition(name).getAttribute(BindMethod.class.getName()) == BindMethod.VALUE_OBJECT;
  }

  /** Returns the singleton without its proxy, or null. */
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

  /** Returns the classes of all created beans, not only of the properties beans. */
  Stream<Class<?>> createdTypes() {
    return reads.createdWith.keySet().stream()
        .filter(factory::containsBeanDefinition)
        .filter(name -> factory.containsSingleton(name) || factory.getType(name) != null)
        .map(this::typeOf);
  }

  /** Binds and validates a new instance. Returns null if only a bean factory can create one. */
  Object bind(String name, Snapshot snapshot) {
    return restoringStatics(name, () -> bindInstance(name, snapshot));
  }

  /** Throws a {@link Refusal} if the bean could not start with `next`. */
  TrialResult runTrial(String name, Snapshot from, Snapshot next) {
    try {
      return prepareUpdate(name, from, next);
    } catch (LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The bean " + name + " cannot be updated", needsMissingClasses);
      return new TrialResult(null, null, false, false);
    }
  }

  private TrialResult prepareUpdate(String name, Snapshot from, Snapshot next) {
    CreationAnalysis analysis = analysisOf(name);
    boolean isPlain = !analysis.hasFactoryMethod() && analysis.hasDefaultConstructor();
    boolean usesTrialBean = usesTrialBean(name);
    Object instance = bindIfPossible(name, next, reads.createdWith.getOrDefault(name, from));
    Object forSettings = definition(name).getFactoryMethodName() == null ? instance : null;
    boolean hasOnlyStatics =
        !definition(name).isSingleton() && !analysis.staticDefaults.fields().isEmpty();
    if (instance == null && resolvedValuesOf(name, from).isEmpty()) {
      // The binder reads nothing below an empty prefix, so the report would miss a first property.
      reads.withSnapshot(next, name, () -> reads.read(prefixes.get(name).toString()));
    }
    if (!usesTrialBean && !(isPlain && instance != null && (isUpdatable(name) || hasOnlyStatics))) {
      return new TrialResult(
          forSettings, null, false, instance != null && !analysis.sharesDefaults);
    }
    ResolvedValues before = resolvedValuesOf(name, from);
    ResolvedValues after = resolvedValuesOf(name, next);
    List<BeanProperty> properties = new ArrayList<>(after.changesSince(before, analysis));
    // A converter may read another property, and so turn an unchanged text into a new value.
    if (instance != null && hasReadOutsidePrefix(name, next.changesSince(from))) {
      Object one = bindIfPossible(name, from, from);
      Object again = bindIfPossible(name, from, from);
      after
          .sameAs(before, analysis)
          .filter(it -> one != null && it.isEqualIn(one, again) && !it.isEqualIn(one, instance))
          .forEach(properties::add);
    }
    // An injected properties bean gets its own update, so this update must not replace it.
    for (String other : isUpdatable(name) ? injectedInto(name) : List.<String>of()) {
      Set<Field> holders = FieldValues.holding(target(name), factory.getSingleton(other)).fields();
      properties.removeIf(property -> holders.contains(property.field));
    }
    BeanUpdate update = new BeanUpdate(target(name), analysis, properties, usesTrialBean);
    BeanUpdate.State old = stateWith(name, update, from, Set.of());
    boolean isUnmodified = update.excludeModified(old);
    if (isChangedByPostProcessor(analysis, !isUnmodified)) {
      return new TrialResult(forSettings, null, false, instance != null);
    }
    boolean isComplete =
        usesTrialBean
            ? update.excludeRandom(old, stateWith(name, update, from, Set.of()))
            : !analysis.needsBeanFactory()
                && properties.stream().allMatch(BeanProperty::canBeUpdated);
    isComplete &= isUnmodified;
    Set<Field> removed = new HashSet<>();
    for (BeanProperty property : properties) {
      Set<String> names = after.namesOf(property);
      if (names.isEmpty()) {
        // Spring calls no setter for a removed property, so its static fields need a reset.
        removed.addAll(property.statics());
      } else if (!names.containsAll(before.namesOf(property)) && property.fillsStaticMap()) {
        // The binder only adds to a static map, so the removed entry stays there.
        isComplete = false;
      }
    }
    update.setStates(old, stateWith(name, update, next, removed));
    return new TrialResult(forSettings, update, isComplete, true);
  }

  /** Returns the state of a new instance. The static fields in `reset` begin at their defaults. */
  private BeanUpdate.State stateWith(
      String name, BeanUpdate update, Snapshot snapshot, Set<Field> reset) {
    FieldValues defaults = analysisOf(name).staticDefaults;
    return restoringStatics(
        name,
        () -> {
          defaults.filter((field, value) -> reset.contains(field)).writeTo(null);
          return update.stateOf(
              usesTrialBean(name)
                  ? createTrialBean(name, snapshot, substitutes(name, snapshot))
                  : bindInstance(name, snapshot));
        });
  }

  List<BeanProperty> changedProperties(String name, Snapshot before, Snapshot after) {
    return resolvedValuesOf(name, after)
        .changesSince(resolvedValuesOf(name, before), analysisOf(name));
  }

  /** Returns null if even `accepted` does not bind: the binding then needs an injected value. */
  Object bindIfPossible(String name, Snapshot trial, Snapshot accepted) {
    try {
      return bind(name, trial);
    } catch (Refusal refusal) {
      try {
        bind(name, accepted);
      } catch (Refusal failsAlways) {
        return null;
      }
      throw refusal;
    }
  }

  private boolean hasReadOutsidePrefix(String name, Set<String> changed) {
    return !reads.readByBinding(name, changed).stream()
        .map(ImportedProperties::relaxed)
        .allMatch(prefixes.get(name)::isAncestorOf);
  }

  /** Returns the other properties beans that Spring has injected into this bean. */
  private List<String> injectedInto(String name) {
    return Stream.of(factory.getDependenciesForBean(name))
        .filter(other -> names().contains(other) && factory.containsSingleton(other))
        .toList();
  }

  /** True if a custom post processor may change the bean. New instances would lack that change. */
  private boolean isChangedByPostProcessor(CreationAnalysis analysis, boolean hasOtherValues) {
    return factory.getBeanPostProcessors().stream()
        .map(Object::getClass)
        .filter(type -> !Bytecode.isSpringClass(type) && type != Refresher.CreationListener.class)
        .anyMatch(type -> hasOtherValues || analysis.isSetBy(type));
  }

  /** Excludes Spring Boot's own beans, which Boot reads only once, and beans without setters. */
  private boolean isUpdatable(String name) {
    Object bean = target(name);
    return typeOf(name).isInstance(bean)
        && !isImmutable(name)
        && !analysisOf(name).isOpaque
        && !SpringCloud.isNeverRefreshed(factory.getBean(Environment.class), name, typeOf(name))
        && !(bean instanceof Map || bean instanceof Collection)
        && !bean.getClass().getName().startsWith("org.springframework.boot.");
  }

  private ResolvedValues resolvedValuesOf(String bean, Snapshot snapshot) {
    Environment environment = factory.getBean(Environment.class);
    return reads.withSnapshot(
        snapshot, null, () -> new ResolvedValues(environment, prefixes.get(bean)));
  }

  /** Restores the static fields after the work, so that a trial leaves no value in these fields. */
  private <T> T restoringStatics(String name, Supplier<T> work) {
    FieldValues statics = FieldValues.of(null, analysisOf(name).staticDefaults.fields());
    try {
      return work.get();
    } catch (RuntimeException error) {
      throw Refusal.of(name, error);
    } finally {
      statics.writeTo(null);
    }
  }

  private Object bindInstance(String name, Snapshot snapshot) {
    Class<?> type = typeOf(name);
    if (isImmutable(name)) {
      return reads.withSnapshot(snapshot, name, () -> ConstructorBound.from(factory, name, type));
    }
    if (analysisOf(name).sharesDefaults && boundTypes.containsKey(name)) {
      return factory.getBean(name);
    }
    return bindWithSetters(name, snapshot);
  }

  /** For a class with a static default object, pass only an accepted snapshot: no undo exists. */
  Object bindWithSetters(String name, Snapshot snapshot) {
    Class<?> type = typeOf(name);
    if (!analysisOf(name).hasDefaultConstructor()) {
      return null;
    }
    BeanPostProcessor binder =
        factory.getBean(
            ConfigurationPropertiesBindingPostProcessor.BEAN_NAME, BeanPostProcessor.class);
    return reads.withSnapshot(
        snapshot,
        name,
        () -> binder.postProcessBeforeInitialization(BeanUtils.instantiateClass(type), name));
  }

  /** Maps each injected properties bean that the snapshot changes to an up-to-date instance. */
  private Map<Object, Object> substitutes(String name, Snapshot snapshot) {
    Map<Object, Object> all = new IdentityHashMap<>();
    for (String other : injectedInto(name)) {
      if (!changedProperties(other, reads.live(), snapshot).isEmpty()) {
        Object substitute =
            usesTrialBean(other)
                ? restoringStatics(other, () -> createTrialBean(other, snapshot, Map.of()))
                : bindIfPossible(other, snapshot, reads.live());
        Stream.ofNullable(substitute).forEach(one -> all.put(factory.getSingleton(other), one));
      }
    }
    return all;
  }

  private boolean usesTrialBean(String name) {
    return isUpdatable(name)
        && analysisOf(name).needsBeanFactory()
        && analysisOf(name).isRepeatable();
  }

  private Object createTrialBean(String name, Snapshot snapshot, Map<Object, Object> substitutes) {
    return reads.withSnapshot(
        snapshot, name, () -> new TrialBeanFactory(factory, substitutes).create(name));
  }
}
