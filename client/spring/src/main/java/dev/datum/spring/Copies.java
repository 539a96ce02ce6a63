// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

/** Finds the values that other beans have taken out of one bean, the source, at their start. */
final class Copies {
  private final DefaultListableBeanFactory factory;
  private final PropertiesBeans beans;
  private final String name;
  private final Class<?> source;
  // The static fields that the source fills, in any class.
  private final Set<Field> statics;
  // The name by which other beans get the source, which may be that of its proxy.
  private final String injected;
  private final Set<String> dependents;
  private List<Class<?>> typesOfApplication;

  Copies(DefaultListableBeanFactory factory, PropertiesBeans beans, String name) {
    this.factory = factory;
    this.beans = beans;
    this.name = name;
    source = beans.typeOf(name);
    statics = beans.recipeOf(name).unbound.names();
    injected =
        ScopedProxyUtils.isScopedTarget(name) ? ScopedProxyUtils.getOriginalBeanName(name) : name;
    dependents = new HashSet<>(List.of(factory.getDependentBeans(injected)));
  }

  /** The fields of the source that the bean has read. If that is unknown, it is all. */
  Set<Field> takenBy(String bean) {
    try {
      return bean.equals(name) ? takenByItself() : takenByOther(bean);
    } catch (RuntimeException | LinkageError unknown) {
      Refresher.LOG.debug(bean + " may have copied from " + name, unknown);
      return all();
    }
  }

  /** True if a second instance of the source would meet what the first has left elsewhere. */
  boolean buildsOnStatics() {
    try {
      return !Code.isOfSpring(homeOf(name)) && Code.buildOnStatics(reach(name, stepsAtStart(name)));
    } catch (RuntimeException | LinkageError unknown) {
      return false;
    }
  }

  private Set<Field> all() {
    Set<Field> all = new HashSet<>(Fields.declaredBy(source));
    all.addAll(statics);
    return all;
  }

  /** An update repeats the initialisation, but not the later callbacks. */
  private Set<Field> takenByItself() {
    // Spring's own classes look up their properties, and its code is too large to follow.
    if (Code.isOfSpring(source) && factory.containsSingleton(name)) {
      return all();
    }
    List<Use> steps = new ArrayList<>(Callbacks.atStart(source));
    steps.removeAll(Recipe.stepsOf(source, beans.definition(name)));
    return readsOf(reach(name, steps), true);
  }

  private Set<Field> readsOf(Set<Use> uses, boolean meetsSource) {
    if (keepsSettings(uses)) {
      return all();
    }
    Set<Field> taken = Code.fieldsOf(uses, use -> !use.isWrite());
    taken.removeIf(
        field ->
            !statics.contains(field)
                && !(meetsSource && field.getDeclaringClass().isAssignableFrom(source)));
    return taken;
  }

  /** Unlike a bean, an instance from Datum.settings() never changes. */
  private boolean keepsSettings(Set<Use> uses) {
    return uses.stream().anyMatch(use -> use.owner() == Datum.class)
        && Code.fieldsOf(uses, use -> true).stream()
            .flatMap(field -> Stream.of(field.getGenericType().getTypeName().split("[<>, \\[]")))
            .anyMatch(List.of(source.getName(), Settings.class.getName())::contains);
  }

  /** The fields of the source that the bean's start assigns. */
  Set<Field> filledBy(String bean) {
    try {
      Set<Use> uses = usesAtStart(bean);
      // A @Bean method that the start calls makes the source, and fills nothing.
      return uses.stream().anyMatch(it -> it.name().equals("<init>") && it.owner() == source)
          ? Set.of()
          : Code.fieldsOf(uses, it -> it.isWrite() && it.owner() == source);
    } catch (RuntimeException | LinkageError unknown) {
      return Set.of();
    }
  }

  private Set<Field> takenByOther(String bean) {
    Set<Use> uses = usesAtStart(bean);
    boolean isDependent = dependents.contains(bean);
    boolean isUnknown =
        uses.stream().anyMatch(use -> use == Code.UNKNOWN ? isDependent : isHandedOut(use))
            || isDependent && !keepsSource(bean)
            || mayMeet(bean)
                && isInExpression(
                    beans.typeOf(bean), beans.definition(bean).getResolvedFactoryMethod());
    return isUnknown ? all() : readsOf(uses, uses.stream().anyMatch(this::mayMeanSource));
  }

  private Class<?> homeOf(String bean) {
    Method maker = beans.definition(bean).getResolvedFactoryMethod();
    return maker == null ? beans.typeOf(bean) : maker.getDeclaringClass();
  }

  /** Spring notes no dependency for an Optional or an ObjectProvider. */
  private boolean mayMeet(String bean) {
    Method maker = beans.definition(bean).getResolvedFactoryMethod();
    return !bean.equals(injected)
        && (dependents.contains(bean)
            || dependents.contains(beans.definition(bean).getFactoryBeanName())
            || maker != null && maker.toGenericString().contains("<" + source.getName() + ">")
            || isOfApplication(homeOf(bean))
            || isOfApplication(beans.typeOf(bean)));
  }

  private Set<Use> usesAtStart(String bean) {
    return mayMeet(bean) ? reach(bean, stepsAtStart(bean)) : Set.of();
  }

  private List<Use> stepsAtStart(String bean) {
    Class<?> type = beans.typeOf(bean);
    List<Use> steps = new ArrayList<>(Callbacks.atStart(type));
    steps.addAll(Callbacks.atCreation(type));
    steps.addAll(Recipe.stepsOf(type, beans.definition(bean)));
    return steps;
  }

  private Set<Use> reach(String bean, Collection<Use> steps) {
    Class<?> type = beans.typeOf(bean);
    Class<?> home = homeOf(bean);
    return Code.reach(steps, call -> callees(call, type, home));
  }

  /** A bean that keeps the source can ask it again. One that does not has taken what it needs. */
  private boolean keepsSource(String bean) {
    Object target = beans.target(bean);
    return target != null
        && factory.containsSingleton(injected)
        && Fields.holds(target, factory.getBean(injected));
  }

  /** Spring evaluates "#{name.property}" once, and notes no dependency. */
  private boolean isInExpression(Class<?> type, Method maker) {
    List<Executable> methods = new ArrayList<>(List.of(type.getDeclaredConstructors()));
    Stream.concat(Code.methodsOf(type), Stream.ofNullable(maker)).forEach(methods::add);
    List<AnnotatedElement> places = new ArrayList<>(Fields.declaredBy(type));
    places.addAll(methods);
    methods.forEach(method -> places.addAll(List.of(method.getParameters())));
    return places.stream()
        .map(place -> Arrays.toString(place.getAnnotations()))
        .map(text -> text.replaceAll("\\$\\{[^:}]*", ""))
        .anyMatch(text -> text.contains("#{") && text.contains(injected));
  }

  private List<Class<?>> callees(Use call, Class<?> type, Class<?> home) {
    Class<?> owner = call.owner();
    List<Class<?>> found = new ArrayList<>();
    if (Modifier.isAbstract(owner.getModifiers()) && call.opcode() != Opcodes.INVOKESPECIAL) {
      typesOfApplication().stream().filter(owner::isAssignableFrom).forEach(found::add);
    }
    if (Code.isOfJava(owner)) {
      return found;
    }
    if (!call.name().equals("<init>")) {
      Stream.of(type, home, source).filter(owner::isAssignableFrom).forEach(found::add);
    }
    if (isOfApplication(owner) || takesSource(call) || owner == type) {
      found.add(owner);
    }
    return found;
  }

  private List<Class<?>> typesOfApplication() {
    if (typesOfApplication == null) {
      typesOfApplication = beans.createdTypes().filter(this::isOfApplication).toList();
    }
    return typesOfApplication;
  }

  /** A superclass also reads its own fields when it is part of another bean. */
  private boolean mayMeanSource(Use use) {
    return use.owner() == source
        || !Code.isOfJava(use.owner())
            && use.owner().isAssignableFrom(source)
            && use.opcode() != Opcodes.GETFIELD
            && !use.isWrite()
            && !use.name().equals("<init>");
  }

  /** A library's method may keep the source, and read it in any later call. */
  private boolean isHandedOut(Use use) {
    return takesSource(use) && !isOfApplication(use.owner()) && !use.name().equals("<init>");
  }

  private boolean takesSource(Use use) {
    return use.isCall()
        && List.of(Type.getArgumentTypes(use.descriptor())).contains(Type.getType(source));
  }

  private boolean isOfApplication(Class<?> type) {
    return Code.haveOneVendor(type, source);
  }
}
