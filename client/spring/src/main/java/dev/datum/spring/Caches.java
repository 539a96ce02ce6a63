// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import dev.datum.spring.Effects.Effect;
import java.lang.StackWalker.StackFrame;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.springframework.beans.factory.config.Scope;

/** Finds the methods that may keep what they read. Nobody knows whether they will run again. */
final class Caches {
  static final String ANNOTATIONS = "Cacheable|Caching";
  static final String STATIC_INITIALISER = "<clinit>";
  private static final Pattern STORES =
      Pattern.compile("Cache|Memoiz|Lazy|SingletonSupplier|ThreadLocal");
  private static final StackWalker STACK =
      StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE);

  private static final ClassValue<Map<String, Boolean>> VERDICTS =
      Code.perClass(type -> new ConcurrentHashMap<>());

  private Caches() {}

  static List<Use> methodsOf(Class<?> type) {
    return Code.methodsOf(type)
        .filter(method -> !Code.isOfSpring(method.getDeclaringClass()))
        .filter(method -> mayKeep(type, method.getName()))
        .map(method -> Use.call(type, method.getName()))
        .toList();
  }

  /** A constructor fills only its new object, so its caller decides. */
  static boolean mayKeep(Class<?> type, String method) {
    return method.startsWith("<")
        ? method.equals(STATIC_INITIALISER)
        : VERDICTS.get(type).computeIfAbsent(method, name -> keeps(Use.call(type, name)));
  }

  private static boolean keeps(Use call) {
    return isCached(call.owner(), call.name()) || hasTrigger(call) || !filledBy(call).isEmpty();
  }

  /** A trigger reads again after each run of its job, and the scheduler keeps the result. */
  static boolean hasTrigger(Use call) {
    return Code.reach(List.of(call), use -> List.of()).stream()
        .anyMatch(use -> use.descriptor().contains("springframework/scheduling/Trigger"));
  }

  /** True if what the method keeps may outlast its instance. */
  static boolean keepsElsewhere(Class<?> type, String method) {
    return VERDICTS.get(type).computeIfAbsent("far " + method, key -> reachesOut(type, method));
  }

  private static boolean reachesOut(Class<?> type, String method) {
    Traces making = new Traces(List.of(Use.call(type, "<init>")));
    return method.equals(STATIC_INITIALISER)
        || isCached(type, method)
        || filledBy(Use.call(type, method)).stream()
            .anyMatch(it -> it == null || Fields.isStatic(it) || making.isInjected(it));
  }

  /** The fields that may get a value from the method. Null stands for those of a library. */
  static Set<Field> filledBy(Use call) {
    Set<Field> filled = new HashSet<>();
    for (Effect one : Effects.of(call).effects()) {
      if (one.getsValue() && (one.parameter() == Effects.STATIC || isOnInstance(call, one))) {
        filled.add(one.field());
      }
    }
    return filled;
  }

  /** The caller decides what a change of an argument means. */
  private static boolean isOnInstance(Use call, Effect effect) {
    return effect.parameter() == 0
        && Callbacks.hasMethod(
            call.owner(),
            one -> one.getName().equals(call.name()) && !Modifier.isStatic(one.getModifiers()));
  }

  static boolean isCached(Class<?> type, String name) {
    return Code.isAnnotated(type, ANNOTATIONS)
        || Callbacks.hasMethod(
            type, method -> method.getName().equals(name) && Code.isAnnotated(method, ANNOTATIONS));
  }

  /** The caller that may keep the property which this thread is reading, or null. */
  static StackFrame amongCallers() {
    return STACK.walk(all -> find(all.takeWhile(it -> !isScope(it)).iterator()));
  }

  /** Looks at the reader's own code, and at the first library that has called that code. */
  private static StackFrame find(Iterator<StackFrame> frames) {
    StackFrame last = null;
    boolean hasFramework = false;
    while (frames.hasNext()) {
      StackFrame frame = frames.next();
      Class<?> type = frame.getDeclaringClass();
      // The application's own task may keep a value in a variable, or in its future.
      if (Thread.class.isAssignableFrom(type) && last != null && !hasFramework) {
        return last;
      }
      // Spring's own caches of property sources keep no value.
      if (passesOn(frame) || last == null && Code.isOfSpring(type)) {
        hasFramework |= !type.getName().startsWith("java.");
        continue;
      }
      if (last != null && !Code.haveOneVendor(type, last.getDeclaringClass())) {
        return STORES.matcher(type.getName()).find() ? last : null;
      }
      if (mayKeep(type, frame.getMethodName()) || Thread.class.isAssignableFrom(type)) {
        return frame;
      }
      last = frame;
      hasFramework = false;
    }
    return null;
  }

  /** A scope keeps the bean that it is creating, and its caller gets only a proxy. */
  private static boolean isScope(StackFrame frame) {
    return Scope.class.isAssignableFrom(frame.getDeclaringClass());
  }

  private static boolean passesOn(StackFrame frame) {
    Class<?> type = frame.getDeclaringClass();
    String name = type.getName();
    return Code.isOfJava(type) && type != ThreadLocal.class
        || Code.isOfSpring(type) && !name.endsWith("SingletonSupplier") && !name.endsWith("Cache")
        || name.startsWith("dev.datum.")
        || name.startsWith("com.ulisesbocchio.")
        || name.contains("$$");
  }
}
