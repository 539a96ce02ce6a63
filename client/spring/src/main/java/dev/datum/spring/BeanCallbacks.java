// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Bytecode.MemberUse;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.Lifecycle;
import org.springframework.util.ClassUtils;

/** Finds the methods that Spring calls on a bean when the application starts or stops. */
final class BeanCallbacks {
  private static final String CALLED_AT_START =
      ".*(Configurer|Customizer|Initializer|Runner|Lifecycle|InitializingSingleton"
          + "|FactoryBean|ServletContextListener)";
  private static final String START_EVENTS =
      "(?s).*(ContextRefreshed|Application(Started|Ready)|WebServerInitialized)Event.*";
  private static final String THREAD_STARTS =
      ".*Thread\\.start|.*(Timer|Executor|Scheduler).*\\.(execute|submit|schedule.*)";
  // Spring registers an aspect or a message listener once, and never removes the old instance.
  private static final String REGISTERED_ONCE = "(?!.*Event).*Listener|Aspect";
  private static final String INFERRED = RootBeanDefinition.INFER_METHOD;

  private BeanCallbacks() {}

  /** Returns the methods that run once at the start, such as those of runners and configurers. */
  static List<MemberUse> startCallbacks(Class<?> type) {
    Stream<Method> listeners = Bytecode.methodsOf(type).filter(BeanCallbacks::listensToStart);
    return Stream.concat(
            Stream.concat(interfaceMethods(type, CALLED_AT_START), listeners).map(Method::getName),
            isServletOrFilter(type) ? Stream.of("init", "initFilterBean") : Stream.empty())
        .map(name -> MemberUse.call(type, name))
        .toList();
  }

  private static boolean isServletOrFilter(Class<?> type) {
    return ClassUtils.getAllInterfacesForClassAsSet(type).stream()
        .anyMatch(one -> one.getName().matches("jakarta\\.servlet\\.(Filter|Servlet)"));
  }

  /** Returns the methods of the Aware interfaces, which Spring calls for each new instance. */
  static List<MemberUse> awareCallbacks(Class<?> type) {
    return interfaceMethods(type, ".*Aware")
        .map(method -> MemberUse.call(type, method.getName()))
        .toList();
  }

  /** True if a new instance would lack what the start has set up, or run beside the old one. */
  static boolean cannotBeRecreated(Class<?> type, RootBeanDefinition definition) {
    if (Bytecode.isSpringClass(type)) {
      return interfaceMethods(type, CALLED_AT_START).findAny().isPresent();
    }
    Set<MemberUse> uses = ownFieldsAtStart(type);
    // Spring starts a Lifecycle only once, so a new instance would stay stopped.
    return Lifecycle.class.isAssignableFrom(type)
        || uses.stream().anyMatch(MemberUse::isWrite)
        || Bytecode.fieldsOf(uses, use -> true).stream().anyMatch(FieldValues::mayBeFilled)
        || Bytecode.isAnnotated(type, REGISTERED_ONCE)
        || hasMethodWith(type, REGISTERED_ONCE)
        || !hasDestroyMethod(type, definition) && startsThreads(type, definition);
  }

  static boolean hasDestroyMethod(Class<?> type, RootBeanDefinition definition) {
    return AutoCloseable.class.isAssignableFrom(type)
        || DisposableBean.class.isAssignableFrom(type) && !isServletOrFilter(type)
        || hasMethodWith(type, "PreDestroy")
        || Stream.ofNullable(definition.getDestroyMethodNames())
            .flatMap(Stream::of)
            .flatMap(it -> it.equals(INFERRED) ? Stream.of("close", "shutdown") : Stream.of(it))
            .anyMatch(name -> ClassUtils.hasMethod(type, name));
  }

  private static boolean listensToStart(Method method) {
    return (method + Arrays.toString(method.getAnnotations())).matches(START_EVENTS);
  }

  static boolean hasScheduledMethod(Class<?> type) {
    return hasMethodWith(type, "Scheduled|Schedules");
  }

  private static boolean hasMethodWith(Class<?> type, String annotation) {
    try {
      return Bytecode.methodsOf(type).anyMatch(method -> Bytecode.isAnnotated(method, annotation));
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return false;
    }
  }

  /** True if a start callback uses the bean's fields, and so may have passed old values on. */
  static boolean usesOwnFieldsAtStart(Class<?> type) {
    return !ownFieldsAtStart(type).isEmpty();
  }

  static boolean startsThreads(Class<?> type, RootBeanDefinition definition) {
    try {
      return usesWithin(type, CreationAnalysis.creationMethods(type, definition)).stream()
          .anyMatch(use -> (use.owner().getName() + "." + use.name()).matches(THREAD_STARTS));
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return false;
    }
  }

  private static Set<MemberUse> usesWithin(Class<?> type, List<MemberUse> calls) {
    return Bytecode.reachableUses(
        calls, it -> it.owner().isAssignableFrom(type) ? List.of(type) : List.of());
  }

  /** Returns the start callbacks' writes to own fields, and reads of fields with JDK types. */
  private static Set<MemberUse> ownFieldsAtStart(Class<?> type) {
    Set<MemberUse> uses = new HashSet<>();
    try {
      uses.addAll(Bytecode.isSpringClass(type) ? Set.of() : usesWithin(type, startCallbacks(type)));
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      Refresher.LOG.debug("The callbacks of " + type + " are not known", needsMissingClasses);
    }
    uses.removeIf(
        use ->
            use.isCall()
                || Bytecode.isSpringClass(use.owner())
                || !use.owner().isAssignableFrom(type)
                || !use.isWrite() && !use.descriptor().matches("\\[*(.|Ljava/.*)"));
    return uses;
  }

  private static Stream<Method> interfaceMethods(Class<?> type, String interfaceNames) {
    return ClassUtils.getAllInterfacesForClassAsSet(type).stream()
        .filter(one -> one.getSimpleName().matches(interfaceNames))
        .flatMap(one -> Stream.of(one.getMethods()));
  }
}
