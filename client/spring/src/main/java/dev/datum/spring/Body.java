// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import org.springframework.asm.Handle;
import org.springframework.asm.Type;

/**
 * Lists what one method uses. A callee that takes an Object may read all of it, as a text or a
 * serializer does. So the list also gets a call whose descriptor has the operand's real type.
 */
final class Body extends Operands<Type> {
  private static final String KEEP_NOTHING =
      "requireNonNull|notNull|checkNotNull.*|trace|debug|info|warn|error";

  private final Class<?> type;
  private final List<Use> uses;

  Body(Class<?> type, int access, String descriptor, List<Use> uses) {
    this.type = type;
    this.uses = uses;
    Iterator<Type> types = operandTypes((access & ACC_STATIC) == 0, descriptor).iterator();
    begin(access, descriptor).forEach(parameter -> parameter.add(types.next()));
  }

  @Override
  Set<Type> onMember(int opcode, String owner, String name, String types, List<Set<Type>> in) {
    add(opcode, owner, name, types);
    if (!types.startsWith("(")) {
      return Set.of(Type.getType(types));
    }
    Type[] declared = Type.getArgumentTypes(types);
    for (int i = 0; i < declared.length; i++) {
      if (declared[i].equals(Type.getType(Object.class)) && !name.matches(KEEP_NOTHING)) {
        escape(in.get(in.size() - declared.length + i));
      }
    }
    return Set.of(Type.getReturnType(types));
  }

  /** A lambda counts as called at once. A record's toString() names its fields here. */
  @Override
  void onDynamic(String name, List<Handle> targets, List<Set<Type>> operands) {
    for (Handle target : targets) {
      int opcode = target.getTag() == H_INVOKESTATIC ? INVOKESTATIC : INVOKEVIRTUAL;
      add(opcode, target.getOwner(), target.getName(), target.getDesc());
    }
    if (name.startsWith("makeConcat")) {
      operands.forEach(this::escape);
    }
  }

  @Override
  void onArrayStore(Set<Type> array, Set<Type> value) {
    escape(value);
  }

  private void escape(Set<Type> value) {
    value.stream()
        .filter(one -> one.getSort() == Type.OBJECT && !one.getClassName().startsWith("java."))
        .map(one -> Type.getMethodDescriptor(Type.VOID_TYPE, one))
        .forEach(descriptor -> uses.add(new Use(INVOKESTATIC, Object.class, "", descriptor)));
  }

  private void add(int opcode, String owner, String name, String descriptor) {
    Class<?> home = Code.load(owner, type);
    if (home != null) {
      Use use = new Use(opcode, home, name, descriptor);
      uses.add(use);
      Code.tasksMadeBy(use, type).forEach(task -> uses.add(Use.call(home, task.getName())));
    }
  }
}
