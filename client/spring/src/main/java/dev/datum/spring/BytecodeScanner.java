// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Bytecode.MemberUse;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.Handle;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;
import org.springframework.util.ClassUtils;

/** Lists the calls and field accesses in the bytecode of one method. It tracks no values. */
final class BytecodeScanner extends MethodVisitor implements Opcodes {
  private final Class<?> type;
  private final List<MemberUse> uses;

  private BytecodeScanner(Class<?> type, List<MemberUse> uses) {
    super(SpringAsmInfo.ASM_VERSION);
    this.type = type;
    this.uses = uses;
  }

  /** Returns the uses of each method by its name, or null if the class file is unreadable. */
  static Map<String, List<MemberUse>> parse(Class<?> type) {
    Map<String, List<MemberUse>> methods = new HashMap<>();
    ClassVisitor visitor =
        new ClassVisitor(SpringAsmInfo.ASM_VERSION) {
          @Override
          public MethodVisitor visitMethod(int flags, String name, String d, String s, String[] e) {
            return new BytecodeScanner(type, methods.computeIfAbsent(name, n -> new ArrayList<>()));
          }
        };
    try (InputStream file = type.getResourceAsStream(ClassUtils.getClassFileName(type))) {
      new ClassReader(file).accept(visitor, ClassReader.SKIP_DEBUG);
      return methods;
    } catch (IOException | IllegalArgumentException unreadable) {
      return null;
    }
  }

  @Override
  public void visitFieldInsn(int opcode, String owner, String name, String descriptor) {
    add(opcode, owner, name, descriptor);
  }

  @Override
  public void visitMethodInsn(int opcode, String owner, String name, String descriptor, boolean i) {
    // Newer compilers pass each object in a string concatenation to String.valueOf() first.
    if (owner.equals("java/lang/String") && name.equals("valueOf") && !uses.isEmpty()) {
      MemberUse previous = uses.get(uses.size() - 1);
      if (previous.opcode() == GETFIELD) {
        addToString(Type.getType(previous.descriptor()));
      }
    }
    add(opcode, owner, name, descriptor);
  }

  /** A lambda counts as called where it is created. A record's toString() lists its fields here. */
  @Override
  public void visitInvokeDynamicInsn(
      String name, String descriptor, Handle h, Object... constants) {
    for (Object constant : constants) {
      if (constant instanceof Handle target) {
        int opcode = target.getTag() == H_INVOKESTATIC ? INVOKESTATIC : INVOKEVIRTUAL;
        add(opcode, target.getOwner(), target.getName(), target.getDesc());
      }
    }
    if (name.startsWith("makeConcat")) {
      Stream.of(Type.getArgumentTypes(descriptor)).forEach(this::addToString);
    }
  }

  private void addToString(Type operand) {
    if (operand.getSort() == Type.OBJECT && !operand.getClassName().startsWith("java.")) {
      add(INVOKEVIRTUAL, operand.getInternalName(), "toString", "()Ljava/lang/String;");
    }
  }

  private void add(int opcode, String ownerName, String name, String descriptor) {
    try {
      Class<?> owner = Class.forName(ownerName.replace('/', '.'), false, type.getClassLoader());
      uses.add(new MemberUse(opcode, owner.isArray() ? Object.class : owner, name, descriptor));
      // An anonymous class, a Runnable or a Callable counts as called too, like a lambda.
      if (name.equals("<init>") && !Bytecode.isJdkClass(owner) && !owner.isAssignableFrom(type)) {
        Stream.of(owner.getDeclaredMethods())
            .filter(method -> !Modifier.isStatic(method.getModifiers()))
            .filter(method -> owner.isAnonymousClass() || method.getName().matches("run|call"))
            .forEach(method -> uses.add(MemberUse.call(owner, method.getName())));
      }
    } catch (ClassNotFoundException | LinkageError missing) {
      // The application lacks an optional dependency, so this instruction never runs.
    }
  }
}
