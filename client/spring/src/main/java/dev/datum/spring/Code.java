// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.asm.Opcodes;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Reads from class files which methods and fields a method uses. Overloads count as one. */
final class Code {
  /** One call, or one access to a field. */
  record Use(int opcode, Class<?> owner, String name, String descriptor) {
    static Use call(Class<?> owner, String name) {
      return new Use(Opcodes.INVOKESPECIAL, owner, name, "()V");
    }

    boolean isCall() {
      return descriptor.startsWith("(");
    }

    boolean isWrite() {
      return opcode == Opcodes.PUTFIELD || opcode == Opcodes.PUTSTATIC;
    }
  }

  /** Stands for the code of a class whose file cannot be read. */
  static final Use UNKNOWN = new Use(Opcodes.NOP, Void.class, "?", "()V");

  private static final ClassValue<Map<String, List<Use>>> METHODS =
      new ClassValue<>() {
        @Override
        protected Map<String, List<Use>> computeValue(Class<?> type) {
          return Body.parse(type);
        }
      };

  private Code() {}

  /** All that the calls use. `callees` names the classes in which a call is to be followed. */
  static Set<Use> reach(Collection<Use> calls, Function<Use, List<Class<?>>> callees) {
    Set<Use> found = new HashSet<>();
    Deque<Use> next = new ArrayDeque<>();
    calls.forEach(call -> next.addAll(bodyOf(call.owner, call.name)));
    while (!next.isEmpty()) {
      Use use = next.pop();
      if (found.add(use) && use.isCall()) {
        callees.apply(use).forEach(type -> next.addAll(bodyOf(type, use.name)));
      }
    }
    return found;
  }

  static Set<Field> fieldsOf(Set<Use> uses, Predicate<Use> isWanted) {
    return uses.stream()
        .filter(use -> !use.isCall() && isWanted.test(use))
        .map(Code::fieldOf)
        .filter(Objects::nonNull)
        .collect(Collectors.toCollection(HashSet::new));
  }

  /** True if the code reads a static field that it assigns, so that a second run may differ. */
  static boolean buildOnStatics(Set<Use> uses) {
    return !Collections.disjoint(
        fieldsOf(uses, use -> use.opcode == Opcodes.GETSTATIC),
        fieldsOf(uses, use -> use.opcode == Opcodes.PUTSTATIC));
  }

  /** Also the private and inherited ones. */
  static Stream<Method> methodsOf(Class<?> type) {
    return Stream.of(
        ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS));
  }

  /** It goes by simple names, because the application may lack Jakarta's annotations. */
  static boolean isAnnotated(AnnotatedElement member, String pattern) {
    return Stream.of(member.getAnnotations())
        .anyMatch(one -> one.annotationType().getSimpleName().matches(pattern));
  }

  static boolean isOfJava(Class<?> type) {
    return type.getClassLoader() == null || type.getName().startsWith("java.");
  }

  static boolean isOfSpring(Class<?> type) {
    return type.getName().startsWith("org.springframework.");
  }

  /** True if their packages begin alike, as with "com.example". Spring is too large for that. */
  static boolean haveOneVendor(Class<?> one, Class<?> other) {
    return !isOfSpring(one) && vendorOf(one).equals(vendorOf(other));
  }

  /** Returns null also for a class whose optional dependencies are missing. */
  private static Field fieldOf(Use use) {
    try {
      return ReflectionUtils.findField(use.owner, use.name);
    } catch (IllegalStateException | LinkageError needsMissingClasses) {
      return null;
    }
  }

  private static List<String> vendorOf(Class<?> type) {
    List<String> parts = List.of(type.getPackageName().split("\\."));
    return parts.subList(0, parts.get(0).length() <= 3 ? Math.min(2, parts.size()) : 1);
  }

  private static List<Use> bodyOf(Class<?> type, String method) {
    List<Class<?>> homes = new ArrayList<>(ClassUtils.getAllInterfacesForClassAsSet(type));
    Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass).forEach(homes::add);
    // A lambda's code is in the class that has made it.
    homes.removeIf(home -> isOfJava(home) || home.isHidden() || Proxy.isProxyClass(home));
    List<Use> body = new ArrayList<>();
    for (Class<?> one : homes) {
      Map<String, List<Use>> methods = METHODS.get(one);
      body.addAll(methods == null ? List.of(UNKNOWN) : methods.getOrDefault(method, List.of()));
    }
    return body;
  }
}
