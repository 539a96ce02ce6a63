// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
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

/** How Spring makes a bean of properties, and whether making one more could harm anything. */
final class Recipe {
  // Classes that only compute or log.
  private static final Pattern HARMLESS =
      Pattern.compile(
          "java\\.(lang\\.(?!Thread|System|Runtime$|Runnable|Process|reflect|invoke)"
              + "|util\\.(?!Timer|prefs|concurrent\\.(?!Concurrent|CopyOn|TimeUnit|atomic|locks))"
              + "|time|math|text|net\\.(URI|Inet)|nio\\.charset|nio\\.file\\.Path).*"
              + "|com\\.google\\.common\\.(base|collect)\\..*"
              + "|org\\.(slf4j|apache\\.(logging|commons\\.(logging|lang3?))"
              + "|springframework\\.(util|core\\.env))\\..*");
  private static final Pattern CHANGES =
      Pattern.compile(
          "(add|put|remove|retain|clear|set|compute|merge|offer|push|replace|update|"
              + "increment|decrement|getAnd|compareAnd).*");
  private static final String COLLECTIONS = "Ljava/util/(?!regex|logging).*";
  private static final String INJECTS = "Autowired|Inject|Resource";

  final Class<?> type;
  // True for a pool or a library's client, which uses its properties once, at a time of its own.
  final boolean isOpaque;
  // True if a default is a static object. Spring binds into that, for all instances at once.
  final boolean sharesDefaults;
  // The static fields that making one may fill, with their values from before the first one.
  final Fields unbound;
  private final RootBeanDefinition definition;

  Recipe(Class<?> type, RootBeanDefinition definition) {
    this.type = type;
    this.definition = definition;
    Method factory = definition.getResolvedFactoryMethod();
    boolean isOpaque =
        AutoCloseable.class.isAssignableFrom(type)
            || factory != null
                && AnnotationUtils.findAnnotation(type, ConfigurationProperties.class) == null
                && !Code.haveOneVendor(type, factory.getDeclaringClass());
    Fields statics = Fields.of(null, List.of());
    boolean shares = false;
    try {
      // Spring's classes have none, and reading them all would delay the start.
      if (!isOpaque && !Code.isOfSpring(type)) {
        Set<Field> all = Code.fieldsOf(reach(steps()), use -> use.opcode() == Opcodes.PUTSTATIC);
        accessedStatics().stream().filter(Fields::isContainer).forEach(all::add);
        statics = Fields.of(null, all);
        shares = hasMutableDefault();
      }
    } catch (RuntimeException | LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The code of " + type + " cannot be read", needsMissingClasses);
      isOpaque = true;
    }
    this.isOpaque = isOpaque || shares;
    sharesDefaults = shares;
    unbound = statics;
  }

  /** The methods that Spring calls after it has set the properties. */
  static List<Use> initialisersOf(Class<?> type, RootBeanDefinition definition) {
    List<String> names = new ArrayList<>();
    if (InitializingBean.class.isAssignableFrom(type)) {
      names.add("afterPropertiesSet");
    }
    if (definition.getInitMethodNames() != null) {
      names.addAll(List.of(definition.getInitMethodNames()));
    }
    Code.methodsOf(type)
        .filter(method -> Code.isAnnotated(method, "PostConstruct"))
        .forEach(method -> names.add(method.getName()));
    return names.stream().map(name -> Use.call(type, name)).toList();
  }

  /** All that Spring calls to make a bean, except for the setters of properties. */
  static List<Use> stepsOf(Class<?> type, RootBeanDefinition definition) {
    List<Use> steps = new ArrayList<>(initialisersOf(type, definition));
    Method factory = definition.getResolvedFactoryMethod();
    steps.add(
        factory == null
            ? Use.call(type, "<init>")
            : Use.call(factory.getDeclaringClass(), factory.getName()));
    Code.methodsOf(type)
        .filter(method -> Code.isAnnotated(method, INJECTS + "|Value"))
        .forEach(method -> steps.add(Use.call(type, method.getName())));
    return steps;
  }

  /** A method that only calls the constructor without arguments does not count. */
  boolean hasFactoryMethod() {
    Method factory = definition.getResolvedFactoryMethod();
    if (factory == null) {
      return definition.getFactoryMethodName() != null;
    }
    Use call = Use.call(factory.getDeclaringClass(), factory.getName());
    return !Code.reach(List.of(call), use -> List.of()).equals(Set.of(Use.call(type, "<init>")));
  }

  boolean hasPlainConstructor() {
    return !Modifier.isAbstract(type.getModifiers())
        && Stream.of(type.getDeclaredConstructors()).anyMatch(one -> one.getParameterCount() == 0);
  }

  /** True if a constructor without arguments and the setters do not make the whole bean. */
  boolean needsSpring() {
    return hasFactoryMethod()
        || !hasPlainConstructor()
        || stepsOf(type, definition).size() > 1
        || !Callbacks.atCreation(type).isEmpty()
        || assignedBySetters().stream().anyMatch(field -> Code.isAnnotated(field, "Value"));
  }

  private boolean hasMutableDefault() {
    Set<Use> uses = reach(List.of(Use.call(type, "<init>")));
    Fields read = Fields.of(null, Code.fieldsOf(uses, use -> use.opcode() == Opcodes.GETSTATIC));
    return !read.only((field, value) -> value != null && isMutable(value)).names().isEmpty()
        || accessedStatics().stream().anyMatch(field -> hasSetters(field.getType()));
  }

  /** Java's collections that cannot be changed have no public class. */
  private boolean isMutable(Object value) {
    Class<?> its = value.getClass();
    return value instanceof Map || value instanceof Collection
        ? Modifier.isPublic(its.getModifiers())
        : hasSetters(its);
  }

  private boolean hasSetters(Class<?> part) {
    return !part.isEnum()
        && part != type
        && Code.haveOneVendor(part, type)
        && Code.methodsOf(part).anyMatch(method -> method.getName().startsWith("set"));
  }

  /** True if making one changes nothing but the new instance and the fields of `unbound`. */
  boolean isRepeatable() {
    Set<Use> all = reach(steps());
    boolean makesNewOne =
        !hasFactoryMethod()
            || all.stream().anyMatch(use -> use.owner() == type && use.name().equals("<init>"));
    return makesNewOne
        && isHarmless(all)
        && all.stream().noneMatch(use -> use.opcode() == Opcodes.PUTFIELD && isForeign(use, all))
        && !Code.buildOnStatics(initialisation());
  }

  Set<Use> initialisation() {
    return reach(initialisersOf(type, definition));
  }

  Set<Use> reach(List<Use> calls) {
    return Code.reach(calls, this::callees);
  }

  boolean isHarmless(Set<Use> uses) {
    boolean readsSharedCollection =
        injectedTypes().anyMatch(it -> it.descriptorString().matches(COLLECTIONS))
            || uses.stream()
                .filter(use -> use.descriptor().matches(COLLECTIONS) && !Code.isOfJava(use.owner()))
                .anyMatch(use -> use.opcode() == Opcodes.GETSTATIC || isForeign(use, uses));
    return uses.stream().filter(Use::isCall).allMatch(it -> isHarmless(it, readsSharedCollection));
  }

  private boolean isHarmless(Use call, boolean readsSharedCollection) {
    if (call == Code.UNKNOWN) {
      return false;
    }
    if (HARMLESS.matcher(call.owner().getName()).matches()) {
      boolean isShared = readsSharedCollection || call.opcode() == Opcodes.INVOKESTATIC;
      return !isShared || !CHANGES.matcher(call.name()).matches();
    }
    // A getter is harmless, unless it hands out another object's collection.
    return !callees(call).isEmpty()
        || (call.name() + call.descriptor()).matches("(get|is)[A-Z]\\w*\\(\\)(?!Ljava/util/).*");
  }

  /** True if the field may belong to another bean, because the code creates no such object. */
  private boolean isForeign(Use field, Set<Use> uses) {
    Class<?> owner = field.owner();
    return !owner.isAssignableFrom(type)
        && !isWithin(owner)
        && uses.stream().noneMatch(use -> use.owner() == owner && use.name().equals("<init>"));
  }

  private Stream<Class<?>> injectedTypes() {
    Method factory = definition.getResolvedFactoryMethod();
    List<Executable> methods =
        new ArrayList<>(
            factory == null ? List.of(type.getDeclaredConstructors()) : List.of(factory));
    Code.methodsOf(type).filter(method -> Code.isAnnotated(method, INJECTS)).forEach(methods::add);
    return Stream.concat(
        methods.stream().flatMap(method -> Stream.of(method.getParameterTypes())),
        Fields.declaredBy(type).stream()
            .filter(it -> Code.isAnnotated(it, INJECTS))
            .map(Field::getType));
  }

  /** True if a removed entry could stay in a static map. */
  boolean mayKeepEntries(Set<Field> statics) {
    return statics.stream().anyMatch(field -> Map.class.isAssignableFrom(field.getType()));
  }

  boolean isSetBy(Class<?> processor) {
    List<Use> steps =
        Stream.of("Before", "After")
            .map(when -> Use.call(processor, "postProcess" + when + "Initialization"))
            .toList();
    Function<Use, List<Class<?>>> callees =
        use -> Code.haveOneVendor(use.owner(), processor) ? List.of(use.owner()) : List.of();
    return Code.reach(steps, callees).stream()
        .filter(use -> use.isWrite() || use.name().startsWith("set"))
        .anyMatch(use -> !Code.isOfJava(use.owner()) && use.owner().isAssignableFrom(type));
  }

  Set<Field> assignedBySetters() {
    List<Use> setters = steps().stream().filter(step -> step.name().startsWith("set")).toList();
    return Code.fieldsOf(reach(setters), Use::isWrite);
  }

  boolean has(Field field) {
    return field.getDeclaringClass().isAssignableFrom(type);
  }

  /** Also those of the classes of nested properties. */
  private List<Use> steps() {
    Set<Class<?>> parts = new HashSet<>();
    addParts(type, parts);
    List<Use> steps = stepsOf(type, definition);
    for (Class<?> part : parts) {
      Code.methodsOf(part)
          .filter(method -> method.getName().startsWith("set"))
          .forEach(method -> steps.add(Use.call(part, method.getName())));
    }
    return steps;
  }

  private void addParts(Type declared, Set<Class<?>> parts) {
    if (declared instanceof ParameterizedType generic) {
      Stream.of(generic.getActualTypeArguments()).forEach(one -> addParts(one, parts));
    } else if (declared instanceof Class<?> part && part.isArray()) {
      addParts(part.getComponentType(), parts);
    } else if (declared instanceof Class<?> part
        && (part == type || isWithin(part) || Code.haveOneVendor(part, type) && !part.isEnum())
        && parts.add(part)) {
      Code.methodsOf(part)
          .filter(method -> method.getName().matches("[gs]et.+"))
          .flatMap(
              method ->
                  Stream.concat(
                      Stream.of(method.getGenericReturnType()),
                      Stream.of(method.getGenericParameterTypes())))
          .forEach(one -> addParts(one, parts));
    }
  }

  /** Spring fills a static map, collection or object that a getter of an instance returns. */
  private Set<Field> accessedStatics() {
    List<Use> accessors =
        Code.methodsOf(type)
            .filter(one -> !Modifier.isStatic(one.getModifiers()))
            .filter(one -> one.getName().startsWith(one.getParameterCount() == 0 ? "get" : "set"))
            .map(one -> Use.call(type, one.getName()))
            .toList();
    Set<Field> fields = Code.fieldsOf(reach(accessors), use -> true);
    fields.removeIf(field -> !has(field) || !Fields.isStatic(field));
    return fields;
  }

  private boolean isWithin(Class<?> other) {
    return other.getName().startsWith(type.getName() + "$");
  }

  /** A call on an instance of another class may reach another bean, so it is not followed. */
  private List<Class<?>> callees(Use call) {
    Class<?> owner = call.owner();
    if (Code.isOfJava(owner) || owner.isInterface()) {
      return List.of();
    }
    if (owner.isAssignableFrom(type)) {
      return List.of(call.name().equals("<init>") ? owner : type);
    }
    boolean needsNoInstance = call.opcode() == Opcodes.INVOKESTATIC || call.name().equals("<init>");
    return isWithin(owner) || needsNoInstance && Code.haveOneVendor(owner, type)
        ? List.of(owner)
        : List.of();
  }
}
