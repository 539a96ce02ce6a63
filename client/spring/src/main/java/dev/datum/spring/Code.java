// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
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

  private static final ClassValue<ClassReader> FILES = perClass(Code::read);
  private static final ClassValue<Map<String, List<Use>>> METHODS = perClass(Code::parse);

  private Code() {}

  static <T> ClassValue<T> perClass(Function<Class<?>, T> compute) {
    return new ClassValue<>() {
      @Override
      protected T computeValue(Class<?> type) {
        return compute.apply(type);
      }
    };
  }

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

  /** A call of each method that the class itself declares. */
  static Stream<Use> callsOf(Class<?> type) {
    return Stream.ofNullable(METHODS.get(type))
        .flatMap(methods -> methods.keySet().stream())
        .map(name -> Use.call(type, name));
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
  static Field fieldOf(Use use) {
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

  /** Returns null for an optional dependency that is missing. */
  static Class<?> load(String internalName, Class<?> user) {
    try {
      Class<?> found = Class.forName(internalName.replace('/', '.'), false, user.getClassLoader());
      return found.isArray() ? Object.class : found;
    } catch (ClassNotFoundException | LinkageError missing) {
      return null;
    }
  }

  /** An anonymous class or a task is like a lambda: its methods count as called at once. */
  static List<Method> tasksMadeBy(Use call, Class<?> caller) {
    Class<?> made = call.owner;
    if (!call.name.equals("<init>") || isOfJava(made) || made.isAssignableFrom(caller)) {
      return List.of();
    }
    try {
      return Stream.of(made.getDeclaredMethods())
          .filter(method -> !Modifier.isStatic(method.getModifiers()))
          .filter(method -> made.isAnonymousClass() || method.getName().matches("run|call"))
          .toList();
    } catch (LinkageError needsMissingClasses) {
      return List.of();
    }
  }

  /** Visits each method whose descriptor begins like the call's. Returns false if there is none. */
  static boolean visit(Use call, BiFunction<Integer, String, MethodVisitor> reader) {
    AtomicBoolean hasCode = new AtomicBoolean();
    ClassVisitor visitor =
        new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
          @Override
          public MethodVisitor visitMethod(int flags, String name, String d, String s, String[] e) {
            if (!name.equals(call.name)
                || !d.startsWith(call.descriptor)
                || (flags & (Opcodes.ACC_ABSTRACT | Opcodes.ACC_NATIVE)) != 0) {
              return null;
            }
            hasCode.set(true);
            return reader.apply(flags, d);
          }
        };
    homesOf(call.owner).stream()
        .filter(home -> home == call.owner || !call.name.startsWith("<") && !isOfSpring(home))
        .map(FILES::get)
        .filter(Objects::nonNull)
        .forEach(file -> file.accept(visitor, ClassReader.SKIP_DEBUG));
    return hasCode.get();
  }

  private static List<Class<?>> homesOf(Class<?> type) {
    List<Class<?>> homes = new ArrayList<>(ClassUtils.getAllInterfacesForClassAsSet(type));
    Stream.<Class<?>>iterate(type, Objects::nonNull, Class::getSuperclass).forEach(homes::add);
    // A lambda's code is in the class that has made it.
    homes.removeIf(home -> isOfJava(home) || home.isHidden() || Proxy.isProxyClass(home));
    return homes;
  }

  private static List<Use> bodyOf(Class<?> type, String method) {
    List<Use> body = new ArrayList<>();
    for (Class<?> one : homesOf(type)) {
      Map<String, List<Use>> methods = METHODS.get(one);
      body.addAll(methods == null ? List.of(UNKNOWN) : methods.getOrDefault(method, List.of()));
    }
    return body;
  }

  private static ClassReader read(Class<?> type) {
    try (InputStream file = type.getResourceAsStream(ClassUtils.getClassFileName(type))) {
      return new ClassReader(file);
    } catch (IOException | IllegalArgumentException unreadable) {
      return null;
    }
  }

  private static Map<String, List<Use>> parse(Class<?> type) {
    if (FILES.get(type) == null) {
      return null;
    }
    Map<String, List<Use>> methods = new HashMap<>();
    ClassVisitor visitor =
        new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
          @Override
          public MethodVisitor visitMethod(int flags, String name, String d, String s, String[] e) {
            return new Body(type, flags, d, methods.computeIfAbsent(name, n -> new ArrayList<>()));
          }
        };
    FILES.get(type).accept(visitor, ClassReader.SKIP_DEBUG);
    return methods;
  }
}
