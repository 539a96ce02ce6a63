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

/** Finds in class files which methods and fields a method uses. Overloads count as one method. */
final class Bytecode {
  /** An instruction that calls a method, or reads or writes a field. */
  record MemberUse(int opcode, Class<?> owner, String name, String descriptor) {
    static MemberUse call(Class<?> owner, String name) {
      return new MemberUse(Opcodes.INVOKESPECIAL, owner, name, "()V");
    }

    boolean isCall() {
      return descriptor.startsWith("(");
    }

    boolean isWrite() {
      return opcode == Opcodes.PUTFIELD || opcode == Opcodes.PUTSTATIC;
    }
  }

  /** Stands for the code of a class whose file cannot be read. */
  static final MemberUse UNKNOWN = new MemberUse(Opcodes.NOP, Void.class, "?", "()V");

  private static final ClassValue<Map<String, List<MemberUse>>> METHODS =
      new ClassValue<>() {
        @Override
        protected Map<String, List<MemberUse>> computeValue(Class<?> type) {
          return BytecodeScanner.parse(type);
        }
      };

  private Bytecode() {}

  /** Returns all uses that the calls lead to. `callees` names the classes to follow a call into. */
  static Set<MemberUse> reachableUses(
      Collection<MemberUse> calls, Function<MemberUse, List<Class<?>>> callees) {
    Set<MemberUse> found = new HashSet<>();
    Deque<MemberUse> next = new ArrayDeque<>();
    calls.forEach(call -> next.addAll(usesIn(call.owner, call.name)));
    while (!next.isEmpty()) {
      MemberUse use = next.pop();
      if (found.add(use) && use.isCall()) {
        callees.apply(use).forEach(type -> next.addAll(usesIn(type, use.name)));
      }
    }
    return found;
  }

  static Set<Field> fieldsOf(Set<MemberUse> uses, Predicate<MemberUse> isWanted) {
    return uses.stream()
        .filter(use -> !use.isCall() && isWanted.test(use))
        .map(Bytecode::fieldOf)
        .filter(Objects::nonNull)
        .collect(Collectors.toCollection(HashSet::new));
  }

  /** True if the code reads a static field that it assigns, so that a second run may differ. */
  static boolean readsAndWritesStatic(Set<MemberUse> uses) {
    return !Collections.disjoint(
        fieldsOf(uses, use -> use.opcode == Opcodes.GETSTATIC),
        fieldsOf(uses, use -> use.opcode == Opcodes.PUTSTATIC));
  }

  /** Returns all methods of the class, including private and inherited methods. */
  static Stream<Method> methodsOf(Class<?> type) {
    return Stream.of(
        ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS));
  }

  /** Matches simple names, because the application may lack Jakarta's annotation classes. */
  static boolean isAnnotated(AnnotatedElement member, String pattern) {
    return Stream.of(member.getAnnotations())
        .anyMatch(one -> one.annotationType().getSimpleName().matches(pattern));
  }

  static boolean isJdkClass(Class<?> type) {
    return type.getClassLoader() == null || type.getName().startsWith("java.");
  }

  static boolean isSpringClass(Class<?> type) {
    return type.getName().startsWith("org.springframework.");
  }

  /** True if both packages begin alike, as with "com.example". Spring's classes never match. */
  static boolean haveSameVendor(Class<?> one, Class<?> other) {
    return !isSpringClass(one) && vendorOf(one).equals(vendorOf(other));
  }

  /** Returns null if the field's class needs an optional dependency that is missing. */
  private static Field fieldOf(MemberUse use) {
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

  private static List<MemberUse> usesIn(Class<?> type, String method) {
    List<Class<?>> hierarchy = new ArrayList<>(ClassUtils.getAllInterfacesForClassAsSet(type));
    Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass).forEach(hierarchy::add);
    // Lambdas and proxies have no class file. A lambda's code is in its enclosing class.
    hierarchy.removeIf(it -> isJdkClass(it) || it.isHidden() || Proxy.isProxyClass(it));
    List<MemberUse> body = new ArrayList<>();
    for (Class<?> one : hierarchy) {
      Map<String, List<MemberUse>> methods = METHODS.get(one);
      body.addAll(methods == null ? List.of(UNKNOWN) : methods.getOrDefault(method, List.of()));
    }
    return body;
  }
}
