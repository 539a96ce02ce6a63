// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Bytecode.MemberUse;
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
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.asm.Opcodes;
import org.springframework.asm.Type;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.util.function.SingletonSupplier;

/**
 * Finds the fields of one bean, the source, that other beans have copied during their creation or
 * in a start callback. An update of the source does not reach such a copy, so the property needs a
 * restart. Getter calls cannot be observed at run time, so this class searches the bytecode. In
 * doubt, a field counts as copied.
 */
final class CopyFinder {
  private final DefaultListableBeanFactory factory;
  private final PropertiesBeans beans;
  // The source's bean name and class.
  private final String name;
  private final Class<?> source;
  // The static fields, in any class, that the source's creation fills.
  private final Set<Field> statics;
  // The bean name under which Spring injects the source. A scoped source has its proxy's name.
  private final String injectedName;
  private final Set<String> dependents;
  private final Supplier<List<Class<?>>> typesOfApplication;

  CopyFinder(DefaultListableBeanFactory factory, PropertiesBeans beans, String name) {
    this.factory = factory;
    this.beans = beans;
    this.name = name;
    source = beans.typeOf(name);
    statics = beans.analysisOf(name).staticDefaults.fields();
    injectedName =
        ScopedProxyUtils.isScopedTarget(name) ? ScopedProxyUtils.getOriginalBeanName(name) : name;
    dependents = new HashSet<>(List.of(factory.getDependentBeans(injectedName)));
    typesOfApplication =
        SingletonSupplier.of(() -> beans.createdTypes().filter(this::isOfApplication).toList());
  }

  /** Returns the source's fields that the bean has read, or all fields if the search fails. */
  Set<Field> copiedBy(String bean) {
    try {
      return bean.equals(name) ? copiedBySource() : copiedByOther(bean);
    } catch (RuntimeException | LinkageError unknown) {
      Refresher.LOG.debug(bean + " may have copied from " + name, unknown);
      return allFields();
    }
  }

  /** True if the source's creation builds on a static field, so a second creation may differ. */
  boolean readsAndWritesStatic() {
    try {
      return !Bytecode.isSpringClass(creatorOf(name))
          && Bytecode.readsAndWritesStatic(reachableFrom(name, methodsAtStart(name)));
    } catch (RuntimeException | LinkageError unknown) {
      return false;
    }
  }

  private Set<Field> allFields() {
    Set<Field> fields = new HashSet<>(FieldValues.declaredBy(source));
    fields.addAll(statics);
    return fields;
  }

  /** An update repeats the source's initialisation, so only start callbacks keep old values. */
  private Set<Field> copiedBySource() {
    // Spring's code is too large to search, so each field of Spring's own beans counts.
    if (Bytecode.isSpringClass(source) && factory.containsSingleton(name)) {
      return allFields();
    }
    List<MemberUse> methods = new ArrayList<>(BeanCallbacks.startCallbacks(source));
    methods.removeAll(CreationAnalysis.creationMethods(source, beans.definition(name)));
    return readsOf(reachableFrom(name, methods), true);
  }

  private Set<Field> readsOf(Set<MemberUse> uses, boolean usesSource) {
    if (storesSettings(uses)) {
      return allFields();
    }
    Set<Field> copied = Bytecode.fieldsOf(uses, use -> !use.isWrite());
    copied.removeIf(
        field ->
            !statics.contains(field)
                && !(usesSource && field.getDeclaringClass().isAssignableFrom(source)));
    return copied;
  }

  /** True if the code stores an instance from Datum.settings(), which no update changes. */
  private boolean storesSettings(Set<MemberUse> uses) {
    return uses.stream().anyMatch(use -> use.owner() == Datum.class)
        && Bytecode.fieldsOf(uses, use -> true).stream()
            .flatMap(field -> Stream.of(field.getGenericType().getTypeName().split("[<>, \\[]")))
            .anyMatch(List.of(source.getName(), Settings.class.getName())::contains);
  }

  /** Returns the source's fields that the bean assigns during its creation or at the start. */
  Set<Field> assignedBy(String bean) {
    try {
      Set<MemberUse> uses = usesAtStart(bean);
      // Code that constructs the source assigns these fields only as part of that construction.
      return uses.stream().anyMatch(it -> it.name().equals("<init>") && it.owner() == source)
          ? Set.of()
          : Bytecode.fieldsOf(uses, it -> it.isWrite() && it.owner() == source);
    } catch (RuntimeException | LinkageError unknown) {
      return Set.of();
    }
  }

  private Set<Field> copiedByOther(String bean) {
    Set<MemberUse> uses = usesAtStart(bean);
    boolean isDependent = dependents.contains(bean);
    boolean isUnknown =
        uses.stream()
                .anyMatch(use -> use == Bytecode.UNKNOWN ? isDependent : passesSourceToLibrary(use))
            || isDependent && !referencesSource(bean)
            || mayAccessSource(bean)
                && isInExpression(
                    beans.typeOf(bean), beans.definition(bean).getResolvedFactoryMethod());
    return isUnknown ? allFields() : readsOf(uses, uses.stream().anyMatch(this::mayTargetSource));
  }

  private Class<?> creatorOf(String bean) {
    Method factoryMethod = beans.definition(bean).getResolvedFactoryMethod();
    return factoryMethod == null ? beans.typeOf(bean) : factoryMethod.getDeclaringClass();
  }

  /** Goes beyond Spring's dependencies, which leave out an Optional and an ObjectProvider. */
  private boolean mayAccessSource(String bean) {
    Method factoryMethod = beans.definition(bean).getResolvedFactoryMethod();
    return !bean.equals(injectedName)
        && (dependents.contains(bean)
            || dependents.contains(beans.definition(bean).getFactoryBeanName())
            || factoryMethod != null
                && factoryMethod.toGenericString().contains("<" + source.getName() + ">")
            || isOfApplication(creatorOf(bean))
            || isOfApplication(beans.typeOf(bean)));
  }

  private Set<MemberUse> usesAtStart(String bean) {
    return mayAccessSource(bean) ? reachableFrom(bean, methodsAtStart(bean)) : Set.of();
  }

  private List<MemberUse> methodsAtStart(String bean) {
    Class<?> type = beans.typeOf(bean);
    List<MemberUse> methods = new ArrayList<>(BeanCallbacks.startCallbacks(type));
    methods.addAll(BeanCallbacks.awareCallbacks(type));
    methods.addAll(CreationAnalysis.creationMethods(type, beans.definition(bean)));
    return methods;
  }

  private Set<MemberUse> reachableFrom(String bean, Collection<MemberUse> methods) {
    Class<?> type = beans.typeOf(bean);
    Class<?> creator = creatorOf(bean);
    return Bytecode.reachableUses(methods, call -> callees(call, type, creator));
  }

  /** A dependent bean without a reference to the source must have copied what it needs. */
  private boolean referencesSource(String bean) {
    Object target = beans.target(bean);
    return target != null
        && factory.containsSingleton(injectedName)
        && FieldValues.holds(target, factory.getBean(injectedName));
  }

  /** Finds "#{source.property}", which Spring evaluates once and records as no dependency. */
  private boolean isInExpression(Class<?> type, Method factoryMethod) {
    List<Executable> methods = new ArrayList<>(List.of(type.getDeclaredConstructors()));
    Stream.concat(Bytecode.methodsOf(type), Stream.ofNullable(factoryMethod)).forEach(methods::add);
    List<AnnotatedElement> annotated = new ArrayList<>(FieldValues.declaredBy(type));
    annotated.addAll(methods);
    methods.forEach(method -> annotated.addAll(List.of(method.getParameters())));
    return annotated.stream()
        .map(element -> Arrays.toString(element.getAnnotations()))
        .map(text -> text.replaceAll("\\$\\{[^:}]*", ""))
        .anyMatch(text -> text.contains("#{") && text.contains(injectedName));
  }

  /** Follows a call into the application's classes, and into a method that takes the source. */
  private List<Class<?>> callees(MemberUse call, Class<?> type, Class<?> creator) {
    Class<?> owner = call.owner();
    List<Class<?>> found = new ArrayList<>();
    if (Modifier.isAbstract(owner.getModifiers()) && call.opcode() != Opcodes.INVOKESPECIAL) {
      typesOfApplication.get().stream().filter(owner::isAssignableFrom).forEach(found::add);
    }
    if (Bytecode.isJdkClass(owner)) {
      return found;
    }
    if (!call.name().equals("<init>")) {
      Stream.of(type, creator, source).filter(owner::isAssignableFrom).forEach(found::add);
    }
    if (isOfApplication(owner) || hasSourceParameter(call) || owner == type) {
      found.add(owner);
    }
    return found;
  }

  /** Ignores a superclass's access to its own fields, which may belong to another bean. */
  private boolean mayTargetSource(MemberUse use) {
    return use.owner() == source
        || !Bytecode.isJdkClass(use.owner())
            && use.owner().isAssignableFrom(source)
            && use.opcode() != Opcodes.GETFIELD
            && !use.isWrite()
            && !use.name().equals("<init>");
  }

  /** A library may read any field of the source, and the search does not cover all its code. */
  private boolean passesSourceToLibrary(MemberUse use) {
    return hasSourceParameter(use) && !isOfApplication(use.owner()) && !use.name().equals("<init>");
  }

  private boolean hasSourceParameter(MemberUse use) {
    return use.isCall()
        && List.of(Type.getArgumentTypes(use.descriptor())).contains(Type.getType(source));
  }

  private boolean isOfApplication(Class<?> type) {
    return Bytecode.haveSameVendor(type, source);
  }
}
