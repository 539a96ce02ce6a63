// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Method;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;
import org.springframework.util.ClassUtils;

/** Finds out whether a bean has taken values out of a class of properties while it was created. */
final class Copies extends ClassVisitor {
  private static final String START = "<init>|afterPropertiesSet|afterSingletonsInstantiated";

  private final String wanted;
  private final Set<String> owners = new HashSet<>();
  private final Set<String> ownClasses = new HashSet<>();
  // By the name of a method: the bean's own methods that it calls.
  private final Map<String, Set<String>> calls = new HashMap<>();
  private final Set<String> users = new HashSet<>();

  private Copies(Class<?> properties) {
    super(SpringAsmInfo.ASM_VERSION);
    wanted = Type.getDescriptor(properties);
    for (Class<?> type = properties; type != Object.class; type = type.getSuperclass()) {
      owners.add(Type.getInternalName(type));
    }
  }

  /**
   * True if a constructor, an initialising or injected method, or one of `more` calls a method of
   * the properties or hands them on. It is also true if the class file cannot be read.
   */
  static boolean areMade(Class<?> bean, Class<?> properties, Set<String> more) {
    Copies found = new Copies(properties);
    Deque<String> methods = new ArrayDeque<>(more);
    methods.addAll(List.of(START.split("\\|")));
    for (Class<?> type = bean; type != Object.class; type = type.getSuperclass()) {
      found.ownClasses.add(Type.getInternalName(type));
    }
    for (Class<?> type = bean; type.getClassLoader() != null; type = type.getSuperclass()) {
      try (InputStream file = type.getResourceAsStream(ClassUtils.getClassFileName(type))) {
        new ClassReader(file).accept(found, ClassReader.SKIP_DEBUG);
      } catch (IOException | IllegalArgumentException unreadable) {
        return true;
      }
      Stream.of(type.getDeclaredMethods())
          .filter(Copies::runsAtCreation)
          .forEach(method -> methods.add(method.getName()));
    }
    for (Set<String> seen = new HashSet<>(); !methods.isEmpty(); ) {
      String method = methods.pop();
      if (found.users.contains(method)) {
        return true;
      }
      if (seen.add(method)) {
        methods.addAll(found.calls.getOrDefault(method, Set.of()));
      }
    }
    return false;
  }

  private static boolean runsAtCreation(Method method) {
    return Stream.of(method.getAnnotations())
        .map(one -> one.annotationType().getSimpleName())
        .anyMatch(name -> name.matches("PostConstruct|Autowired|Inject|Resource"));
  }

  @Override
  public MethodVisitor visitMethod(int access, String method, String d, String s, String[] e) {
    return new MethodVisitor(api) {
      @Override
      public void visitMethodInsn(int op, String owner, String name, String signature, boolean i) {
        if (ownClasses.contains(owner)) {
          calls.computeIfAbsent(method, m -> new HashSet<>()).add(name);
        } else if (owners.contains(owner) || signature.contains(wanted)) {
          users.add(method);
        }
      }

      @Override
      public void visitFieldInsn(int op, String owner, String name, String type) {
        if (owners.contains(owner)) {
          users.add(method);
        }
      }
    };
  }
}
