// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Bytecode.MemberUse;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.asm.Opcodes;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.core.annotation.AnnotationUtils;

/**
 * Analyses the bytecode that creates one properties bean: the constructor or {@code @Bean} method,
 * the injection methods, the setters and the init methods. A trial may run this code again only if
 * the code has no side effects, such as starting a thread or calling another bean.
 */
final class CreationAnalysis {
  // The methods of these classes only compute or log, or change the object they are called on.
  private static final Pattern COMPUTING_CLASSES =
      Pattern.compile(
          "java\\.(lang\\.(?!Thread|System|Runtime$|Runnable|Process|reflect|invoke)"
              + "|util\\.(?!Timer|prefs|concurrent\\.(?!Concurrent|CopyOn|TimeUnit|atomic|locks))"
              + "|time|math|text|net\\.(URI|Inet)|nio\\.charset|nio\\.file\\.Path).*"
              + "|com\\.google\\.common\\.(base|collect)\\..*"
              + "|org\\.(slf4j|apache\\.(logging|commons\\.(logging|lang3?))"
              + "|springframework\\.(util|core\\.env))\\..*");
  private static final Pattern MUTATORS =
      Pattern.compile(
          "(add|put|remove|retain|clear|set|compute|merge|offer|push|replace|update|"
              + "increment|decrement|getAnd|compareAnd).*");
  private static final String COLLECTIONS = "Ljava/util/(?!regex|logging).*";
  private static final String INJECTS = "Autowired|Inject|Resource";

  final Class<?> type;
  // True for a bean that cannot be updated, such as a pool, which reads its properties only once.
  final boolean isOpaque;
  // True if a property's default is a mutable static object, which all instances then share.
  final boolean sharesDefaults;
  // The static fields that the creation may fill, with their values before the first binding.
  final FieldValues staticDefaults;
  private final RootBeanDefinition definition;

  CreationAnalysis(Class<?> type, RootBeanDefinition definition) {
    this.type = type;
    this.definition = definition;
    Method factory = definition.getResolvedFactoryMethod();
    boolean isOpaque =
        AutoCloseable.class.isAssignableFrom(type)
            || factory != null
                && AnnotationUtils.findAnnotation(type, ConfigurationProperties.class) == null
                && !Bytecode.haveSameVendor(type, factory.getDeclaringClass());
    FieldValues statics = FieldValues.of(null, List.of());
    boolean shares = false;
    try {
      // Spring's classes keep no properties in static fields. Reading them would slow the start.
      if (!isOpaque && !Bytecode.isSpringClass(type)) {
        Set<Field> all =
            Bytecode.fieldsOf(reachableUses(methods()), use -> use.opcode() == Opcodes.PUTSTATIC);
        accessedStatics().stream().filter(FieldValues::isContainer).forEach(all::add);
        statics = FieldValues.of(null, all);
        shares = hasMutableDefault();
      }
    } catch (RuntimeException | LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The code of " + type + " cannot be read", needsMissingClasses);
      isOpaque = true;
    }
    this.isOpaque = isOpaque || shares;
    sharesDefaults = shares;
    staticDefaults = statics;
  }

  /** Returns the init methods, which Spring calls after it has set the properties. */
  static List<MemberUse> initialisersOf(Class<?> type, RootBeanDefinition definition) {
    List<String> names = new ArrayList<>();
    if (InitializingBean.class.isAssignableFrom(type)) {
      names.add("afterPropertiesSet");
    }
    if (definition.getInitMethodNames() != null) {
      names.addAll(List.of(definition.getInitMethodNames()));
    }
    Bytecode.methodsOf(type)
        .filter(method -> Bytecode.isAnnotated(method, "PostConstruct"))
        .forEach(method -> names.add(method.getName()));
    return names.stream().map(name -> MemberUse.call(type, name)).toList();
  }

  /** Returns the methods that Spring calls to create a bean, except for the property setters. */
  static List<MemberUse> creationMethods(Class<?> type, RootBeanDefinition definition) {
    List<MemberUse> methods = new ArrayList<>(initialisersOf(type, definition));
    Method factory = definition.getResolvedFactoryMethod();
    methods.add(
        factory == null
            ? MemberUse.call(type, "<init>")
            : MemberUse.call(factory.getDeclaringClass(), factory.getName()));
    Bytecode.methodsOf(type)
        .filter(method -> Bytecode.isAnnotated(method, INJECTS + "|Value"))
        .forEach(method -> methods.add(MemberUse.call(type, method.getName())));
    return methods;
  }

  /** True if a @Bean method does more than call the default constructor. */
  boolean hasFactoryMethod() {
    Method factory = definition.getResolvedFactoryMethod();
    if (factory == null) {
      return definition.getFactoryMethodName() != null;
    }
    MemberUse call = MemberUse.call(factory.getDeclaringClass(), factory.getName());
    return !Bytecode.reachableUses(List.of(call), use -> List.of())
        .equals(Set.of(MemberUse.call(type, "<init>")));
  }

  boolean hasDefaultConstructor() {
    return !Modifier.isAbstract(type.getModifiers())
        && Stream.of(type.getDeclaredConstructors()).anyMatch(one -> one.getParameterCount() == 0);
  }

  /** True if the default constructor and the setters alone do not create the whole bean. */
  boolean needsBeanFactory() {
    return hasFactoryMethod()
        || !hasDefaultConstructor()
        || creationMethods(type, definition).size() > 1
        || !BeanCallbacks.awareCallbacks(type).isEmpty()
        || assignedBySetters().stream().anyMatch(field -> Bytecode.isAnnotated(field, "Value"));
  }

  private boolean hasMutableDefault() {
    Set<MemberUse> uses = reachableUses(List.of(MemberUse.call(type, "<init>")));
    FieldValues read =
        FieldValues.of(null, Bytecode.fieldsOf(uses, use -> use.opcode() == Opcodes.GETSTATIC));
    return !read.filter((field, value) -> value != null && isMutable(value)).fields().isEmpty()
        || accessedStatics().stream().anyMatch(field -> hasSetters(field.getType()));
  }

  /** The JDK's unmodifiable collections are recognised by their classes, which are not public. */
  private boolean isMutable(Object value) {
    Class<?> valueType = value.getClass();
    return value instanceof Map || value instanceof Collection
        ? Modifier.isPublic(valueType.getModifiers())
        : hasSetters(valueType);
  }

  private boolean hasSetters(Class<?> nested) {
    return !nested.isEnum()
        && nested != type
        && Bytecode.haveSameVendor(nested, type)
        && Bytecode.methodsOf(nested).anyMatch(method -> method.getName().startsWith("set"));
  }

  /** True if a creation changes only the new instance and the fields in `staticDefaults`. */
  boolean isRepeatable() {
    Set<MemberUse> all = reachableUses(methods());
    boolean createsInstance =
        !hasFactoryMethod()
            || all.stream().anyMatch(use -> use.owner() == type && use.name().equals("<init>"));
    return createsInstance
        && hasNoSideEffects(all)
        && all.stream().noneMatch(use -> use.opcode() == Opcodes.PUTFIELD && isForeign(use, all))
        && !Bytecode.readsAndWritesStatic(initialisation());
  }

  Set<MemberUse> initialisation() {
    return reachableUses(initialisersOf(type, definition));
  }

  Set<MemberUse> reachableUses(List<MemberUse> calls) {
    return Bytecode.reachableUses(calls, this::callees);
  }

  /** True if the code only computes, and changes no collection that other beans may share. */
  boolean hasNoSideEffects(Set<MemberUse> uses) {
    boolean readsShared =
        injectedTypes().anyMatch(it -> it.descriptorString().matches(COLLECTIONS))
            || uses.stream().anyMatch(use -> isSharedCollection(use, uses));
    return uses.stream().allMatch(use -> !use.isCall() || hasNoSideEffects(use, readsShared));
  }

  private boolean hasNoSideEffects(MemberUse call, boolean readsSharedCollection) {
    if (call == Bytecode.UNKNOWN) {
      return false;
    }
    if (COMPUTING_CLASSES.matcher(call.owner().getName()).matches()) {
      boolean isShared = readsSharedCollection || call.opcode() == Opcodes.INVOKESTATIC;
      return !isShared || !MUTATORS.matcher(call.name()).matches();
    }
    // A getter has no side effect, but a collection that it returns could be changed next.
    return !callees(call).isEmpty()
        || (call.name() + call.descriptor()).matches("(get|is)[A-Z]\\w*\\(\\)(?!Ljava/util/).*");
  }

  private boolean isSharedCollection(MemberUse field, Set<MemberUse> uses) {
    return field.descriptor().matches(COLLECTIONS)
        && !Bytecode.isJdkClass(field.owner())
        && (field.opcode() == Opcodes.GETSTATIC || isForeign(field, uses));
  }

  /** True if the field may belong to another bean, because the code creates no such object. */
  private boolean isForeign(MemberUse field, Set<MemberUse> uses) {
    Class<?> owner = field.owner();
    return !owner.isAssignableFrom(type)
        && !isInnerClass(owner)
        && uses.stream().noneMatch(use -> use.owner() == owner && use.name().equals("<init>"));
  }

  private Stream<Class<?>> injectedTypes() {
    Method factory = definition.getResolvedFactoryMethod();
    List<Executable> methods =
        new ArrayList<>(
            factory == null ? List.of(type.getDeclaredConstructors()) : List.of(factory));
    Bytecode.methodsOf(type)
        .filter(method -> Bytecode.isAnnotated(method, INJECTS))
        .forEach(methods::add);
    return Stream.concat(
        methods.stream().flatMap(method -> Stream.of(method.getParameterTypes())),
        FieldValues.declaredBy(type).stream()
            .filter(it -> Bytecode.isAnnotated(it, INJECTS))
            .map(Field::getType));
  }

  /** True if the post processor's code calls a setter of this class, or assigns a field. */
  boolean isSetBy(Class<?> processor) {
    List<MemberUse> methods =
        Stream.of("Before", "After")
            .map(when -> MemberUse.call(processor, "postProcess" + when + "Initialization"))
            .toList();
    Function<MemberUse, List<Class<?>>> callees =
        use -> Bytecode.haveSameVendor(use.owner(), processor) ? List.of(use.owner()) : List.of();
    return Bytecode.reachableUses(methods, callees).stream()
        .filter(use -> use.isWrite() || use.name().startsWith("set"))
        .anyMatch(use -> !Bytecode.isJdkClass(use.owner()) && use.owner().isAssignableFrom(type));
  }

  Set<Field> assignedBySetters() {
    List<MemberUse> setters =
        methods().stream().filter(method -> method.name().startsWith("set")).toList();
    return Bytecode.fieldsOf(reachableUses(setters), MemberUse::isWrite);
  }

  boolean has(Field field) {
    return field.getDeclaringClass().isAssignableFrom(type);
  }

  /** Returns the creation methods, and the setters of the class and of its nested properties. */
  private List<MemberUse> methods() {
    Set<Class<?>> types = new HashSet<>();
    addNestedTypes(type, types);
    List<MemberUse> methods = creationMethods(type, definition);
    for (Class<?> nested : types) {
      Bytecode.methodsOf(nested)
          .filter(method -> method.getName().startsWith("set"))
          .forEach(method -> methods.add(MemberUse.call(nested, method.getName())));
    }
    return methods;
  }

  private void addNestedTypes(Type declared, Set<Class<?>> types) {
    if (declared instanceof ParameterizedType generic) {
      Stream.of(generic.getActualTypeArguments()).forEach(one -> addNestedTypes(one, types));
    } else if (declared instanceof Class<?> nested && nested.isArray()) {
      addNestedTypes(nested.getComponentType(), types);
    } else if (declared instanceof Class<?> nested
        && (nested == type
            || isInnerClass(nested)
            || Bytecode.haveSameVendor(nested, type) && !nested.isEnum())
        && types.add(nested)) {
      Bytecode.methodsOf(nested)
          .filter(method -> method.getName().matches("[gs]et.+"))
          .flatMap(
              method ->
                  Stream.concat(
                      Stream.of(method.getGenericReturnType()),
                      Stream.of(method.getGenericParameterTypes())))
          .forEach(one -> addNestedTypes(one, types));
    }
  }

  /** Returns the static fields behind getters and setters. Spring binds into these objects too. */
  private Set<Field> accessedStatics() {
    List<MemberUse> accessors =
        Bytecode.methodsOf(type)
            .filter(one -> !Modifier.isStatic(one.getModifiers()))
            .filter(one -> one.getName().startsWith(one.getParameterCount() == 0 ? "get" : "set"))
            .map(one -> MemberUse.call(type, one.getName()))
            .toList();
    Set<Field> fields = Bytecode.fieldsOf(reachableUses(accessors), use -> true);
    fields.removeIf(field -> !has(field) || !FieldValues.isStatic(field));
    return fields;
  }

  private boolean isInnerClass(Class<?> other) {
    return other.getName().startsWith(type.getName() + "$");
  }

  /** Follows no call on an instance of another class, because that instance may be another bean. */
  private List<Class<?>> callees(MemberUse call) {
    Class<?> owner = call.owner();
    if (Bytecode.isJdkClass(owner) || owner.isInterface()) {
      return List.of();
    }
    if (owner.isAssignableFrom(type)) {
      return List.of(call.name().equals("<init>") ? owner : type);
    }
    boolean needsNoInstance = call.opcode() == Opcodes.INVOKESTATIC || call.name().equals("<init>");
    return isInnerClass(owner) || needsNoInstance && Bytecode.haveSameVendor(owner, type)
        ? List.of(owner)
        : List.of();
  }
}
