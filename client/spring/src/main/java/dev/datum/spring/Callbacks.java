// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.springframework.util.ClassUtils;

/** The methods of a bean that run once, after Spring has made it. */
final class Callbacks {
  private static final String CALLED_AT_START =
      ".*(Configurer|Customizer|Initializer|Runner|Lifecycle|InitializingSingleton"
          + "|FactoryBean|ServletContextListener)";
  private static final String START_EVENTS =
      "(?s).*(ContextRefreshed|Application(Started|Ready)|WebServerInitialized)Event.*";

  private Callbacks() {}

  static List<Use> atStart(Class<?> type) {
    Set<Class<?>> interfaces = ClassUtils.getAllInterfacesForClassAsSet(type);
    boolean isServed =
        interfaces.stream()
            .anyMatch(one -> one.getName().matches("jakarta\\.servlet\\.(Filter|Servlet)"));
    Stream<Method> listeners =
        Code.methodsOf(type)
            .filter(one -> (one + Arrays.toString(one.getAnnotations())).matches(START_EVENTS));
    return Stream.concat(
            Stream.concat(declared(type, CALLED_AT_START), listeners).map(Method::getName),
            isServed ? Stream.of("init", "initFilterBean") : Stream.empty())
        .map(name -> Use.call(type, name))
        .toList();
  }

  /** Spring repeats these for each new instance. */
  static List<Use> atCreation(Class<?> type) {
    return declared(type, ".*Aware").map(method -> Use.call(type, method.getName())).toList();
  }

  /** A method that reads and assigns one field may fill it at its first call. */
  static List<Use> atFirstUse(Class<?> type, Set<Field> leftOut) {
    return Code.methodsOf(type)
        .filter(method -> !Code.isOfSpring(method.getDeclaringClass()))
        .map(method -> Use.call(type, method.getName()))
        .filter(
            call -> {
              Set<Use> body = Code.reach(List.of(call), use -> List.of());
              Set<Field> filled = Code.fieldsOf(body, Use::isWrite);
              filled.retainAll(Code.fieldsOf(body, use -> !use.isWrite()));
              filled.removeAll(leftOut);
              return filled.stream().anyMatch(field -> !field.getType().isPrimitive());
            })
        .toList();
  }

  /** True if a callback at the start may assign or fill one of the bean's fields. */
  static boolean setUp(Class<?> type) {
    Set<Use> uses = ownFieldsAtStart(type);
    return uses.stream().anyMatch(Use::isWrite)
        || Code.fieldsOf(uses, use -> true).stream()
            .anyMatch(field -> Fields.isContainer(field) && !Code.isAnnotated(field, "Value"));
  }

  static boolean readValues(Class<?> type) {
    return !ownFieldsAtStart(type).isEmpty();
  }

  private static Set<Use> ownFieldsAtStart(Class<?> type) {
    Set<Use> uses = new HashSet<>();
    try {
      Function<Use, List<Class<?>>> callees =
          call -> call.owner().isAssignableFrom(type) ? List.of(type) : List.of();
      uses.addAll(Code.isOfSpring(type) ? Set.of() : Code.reach(atStart(type), callees));
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The callbacks of " + type + " are not known", needsMissingClasses);
    }
    uses.removeIf(
        use ->
            use.isCall()
                || Code.isOfSpring(use.owner())
                || !use.owner().isAssignableFrom(type)
                || !use.isWrite() && !use.descriptor().matches("\\[*(.|Ljava/.*)"));
    return uses;
  }

  private static Stream<Method> declared(Class<?> type, String interfaceNames) {
    return ClassUtils.getAllInterfacesForClassAsSet(type).stream()
        .filter(one -> one.getSimpleName().matches(interfaceNames))
        .flatMap(one -> Stream.of(one.getMethods()));
  }
}
