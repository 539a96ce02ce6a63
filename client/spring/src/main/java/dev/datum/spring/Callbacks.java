// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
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

/** The methods of a bean that run once, after Spring has made it. */
final class Callbacks {
  private static final String CALLED_AT_START =
      ".*(Configurer|Customizer|Initializer|Runner|Lifecycle|InitializingSingleton"
          + "|FactoryBean|ServletContextListener)";
  private static final String START_EVENTS =
      "(?s).*(ContextRefreshed|Application(Started|Ready)|WebServerInitialized)Event.*";
  private static final String STARTS =
      ".*Thread\\.start|.*(Timer|Executor|Scheduler).*\\.(execute|submit|schedule.*)";
  // Nothing stops an aspect or a queue's listener.
  private static final String REGISTERED_ONCE = "(?!.*Event).*Listener|Aspect";
  private static final String INFERRED = RootBeanDefinition.INFER_METHOD;

  private Callbacks() {}

  static List<Use> atStart(Class<?> type) {
    Stream<Method> listeners = Code.methodsOf(type).filter(one -> listensToStart(one));
    return Stream.concat(
            Stream.concat(declared(type, CALLED_AT_START), listeners).map(Method::getName),
            isServed(type) ? Stream.of("init", "initFilterBean") : Stream.empty())
        .map(name -> Use.call(type, name))
        .toList();
  }

  private static boolean isServed(Class<?> type) {
    return ClassUtils.getAllInterfacesForClassAsSet(type).stream()
        .anyMatch(one -> one.getName().matches("jakarta\\.servlet\\.(Filter|Servlet)"));
  }

  /** Spring repeats these for each new instance. */
  static List<Use> atCreation(Class<?> type) {
    return declared(type, ".*Aware").map(method -> Use.call(type, method.getName())).toList();
  }

  /** True if a second instance would lack what the start has set up, or run beside the first. */
  static boolean needFirstInstance(Class<?> type, RootBeanDefinition definition) {
    if (Code.isOfSpring(type)) {
      return declared(type, CALLED_AT_START).findAny().isPresent();
    }
    Set<Use> uses = ownFieldsAtStart(type);
    // Nobody would start a second instance.
    return Lifecycle.class.isAssignableFrom(type)
        || uses.stream().anyMatch(Use::isWrite)
        || Code.fieldsOf(uses, use -> true).stream().anyMatch(Fields::mayBeFilled)
        || Code.isAnnotated(type, REGISTERED_ONCE)
        || hasMethodWith(type, REGISTERED_ONCE)
        || !hasEnd(type, definition) && startsWork(type, definition);
  }

  static boolean hasEnd(Class<?> type, RootBeanDefinition definition) {
    return AutoCloseable.class.isAssignableFrom(type)
        || DisposableBean.class.isAssignableFrom(type) && !isServed(type)
        || hasMethodWith(type, "PreDestroy")
        || Stream.ofNullable(definition.getDestroyMethodNames())
            .flatMap(Stream::of)
            .flatMap(it -> it.equals(INFERRED) ? Stream.of("close", "shutdown") : Stream.of(it))
            .anyMatch(name -> ClassUtils.hasMethod(type, name));
  }

  private static boolean listensToStart(Method method) {
    return (method + Arrays.toString(method.getAnnotations())).matches(START_EVENTS);
  }

  static boolean hasJob(Class<?> type) {
    return hasMethodWith(type, "Scheduled|Schedules");
  }

  private static boolean hasMethodWith(Class<?> type, String annotation) {
    try {
      return Code.methodsOf(type).anyMatch(method -> Code.isAnnotated(method, annotation));
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return false;
    }
  }

  /** True if a callback of the start keeps what an earlier instance has read. */
  static boolean readValues(Class<?> type) {
    return !ownFieldsAtStart(type).isEmpty();
  }

  static boolean startsWork(Class<?> type, RootBeanDefinition definition) {
    try {
      return reachWithin(type, Recipe.stepsOf(type, definition)).stream()
          .anyMatch(use -> (use.owner().getName() + "." + use.name()).matches(STARTS));
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return false;
    }
  }

  private static Set<Use> reachWithin(Class<?> type, List<Use> calls) {
    return Code.reach(calls, it -> it.owner().isAssignableFrom(type) ? List.of(type) : List.of());
  }

  private static Set<Use> ownFieldsAtStart(Class<?> type) {
    Set<Use> uses = new HashSet<>();
    try {
      uses.addAll(Code.isOfSpring(type) ? Set.of() : reachWithin(type, atStart(type)));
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
