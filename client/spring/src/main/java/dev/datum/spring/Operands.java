// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.asm.Handle;
import org.springframework.asm.Label;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;
import org.springframework.asm.SpringAsmInfo;
import org.springframework.asm.Type;

/**
 * Follows references through the stack and the variables of one method, in one pass. A value is a
 * set of facts, which a subclass makes. Copies of a reference share their set.
 */
abstract class Operands<T> extends MethodVisitor implements Opcodes {
  private record Frame<T>(List<Set<T>> stack, Map<Integer, Set<T>> variables) {}

  // A long and a double take two entries, as in the JVM.
  private final List<Set<T>> stack = new ArrayList<>();
  private final Map<Integer, Set<T>> variables = new HashMap<>();
  private final Set<Label> passed = new HashSet<>();
  // The jumps that skip the present instruction.
  private final Map<Label, List<Frame<T>>> ahead = new HashMap<>();
  private boolean mayHaveReturned;

  Operands() {
    super(SpringAsmInfo.ASM_VERSION);
  }

  /** For a field or a method. The operands begin with the instance, if there is one. */
  abstract Set<T> onMember(int opcode, String owner, String name, String types, List<Set<T>> in);

  /** For a lambda, a joined text, or a record's own method. */
  abstract void onDynamic(String name, List<Handle> targets, List<Set<T>> operands);

  abstract void onArrayStore(Set<T> array, Set<T> value);

  void onReturn(Set<T> value) {}

  /** Returns the empty values of the parameters, with `this` first. */
  final List<Set<T>> begin(int access, String descriptor) {
    List<Set<T>> parameters = new ArrayList<>();
    int slot = 0;
    for (Type type : operandTypes((access & ACC_STATIC) == 0, descriptor)) {
      parameters.add(variables.computeIfAbsent(slot, s -> new HashSet<>()));
      slot += type.getSize();
    }
    return parameters;
  }

  static List<Type> operandTypes(boolean hasInstance, String descriptor) {
    List<Type> types = new ArrayList<>(List.of(Type.getArgumentTypes(descriptor)));
    if (hasInstance) {
      types.add(0, Type.getType(Object.class));
    }
    return types;
  }

  final boolean canBeSkipped() {
    return mayHaveReturned || !ahead.isEmpty();
  }

  final Set<T> top() {
    return stack.isEmpty() ? new HashSet<>() : stack.get(stack.size() - 1);
  }

  @Override
  public final void visitFieldInsn(int opcode, String owner, String name, String type) {
    boolean writes = opcode == PUTFIELD || opcode == PUTSTATIC;
    String asMethod = writes ? "(" + type + ")V" : "()" + type;
    List<Set<T>> operands = take(opcode == GETFIELD || opcode == PUTFIELD, asMethod);
    give(asMethod, onMember(opcode, owner, name, type, operands));
  }

  @Override
  public final void visitMethodInsn(int code, String owner, String name, String types, boolean i) {
    give(types, onMember(code, owner, name, types, take(code != INVOKESTATIC, types)));
  }

  @Override
  public final void visitInvokeDynamicInsn(String name, String types, Handle m, Object... given) {
    var targets = Stream.of(given).filter(Handle.class::isInstance).map(Handle.class::cast);
    onDynamic(name, targets.toList(), take(false, types));
    give(types, Set.of());
  }

  @Override
  public final void visitVarInsn(int opcode, int slot) {
    switch (opcode) {
      case ALOAD -> stack.add(variables.computeIfAbsent(slot, s -> new HashSet<>()));
      case ASTORE -> variables.put(slot, pop());
      default -> grow(growthOf(opcode));
    }
  }

  @Override
  public final void visitInsn(int opcode) {
    if (opcode >= IASTORE && opcode <= SASTORE) {
      Set<T> value = pop();
      grow(opcode == LASTORE || opcode == DASTORE ? -2 : -1);
      onArrayStore(pop(), value);
    } else if (opcode >= IALOAD && opcode <= SALOAD && opcode != AALOAD) {
      grow(-2);
      grow(opcode == LALOAD || opcode == DALOAD ? 2 : 1);
    } else if (opcode >= DUP && opcode <= DUP2_X2) {
      int from = stack.size() - 1 - (opcode - DUP) / 3;
      stack.addAll(from - (opcode - DUP) % 3, List.copyOf(stack.subList(from, stack.size())));
    } else if (opcode == SWAP) {
      Collections.swap(stack, stack.size() - 1, stack.size() - 2);
    } else if (opcode == ARRAYLENGTH) {
      replace(1);
    } else if (opcode == ATHROW) {
      stack.clear();
    } else if (opcode >= IRETURN && opcode <= RETURN) {
      onReturn(top());
      mayHaveReturned = true;
      stack.clear();
    } else {
      grow(growthOf(opcode));
    }
  }

  /** An element of an array has the facts of the array. */
  private static int growthOf(int opcode) {
    return switch (opcode) {
      case LCONST_0, LCONST_1, DCONST_0, DCONST_1, LLOAD, DLOAD -> 2;
      case ILOAD, FLOAD, I2L, I2D, F2L, F2D -> 1;
      case NOP, INEG, LNEG, FNEG, DNEG, I2F, L2D, F2I, D2L, I2B, I2C, I2S -> 0;
      case LADD, DADD, LSUB, DSUB, LMUL, DMUL, LDIV, DDIV, LREM, DREM, LAND, LOR, LXOR -> -2;
      case POP2, LSTORE, DSTORE -> -2;
      case LCMP, DCMPL, DCMPG -> -3;
      default -> opcode <= FCONST_2 ? 1 : -1;
    };
  }

  @Override
  public final void visitIntInsn(int opcode, int operand) {
    replace(opcode == NEWARRAY ? 1 : 0);
  }

  @Override
  public final void visitLdcInsn(Object value) {
    grow(value instanceof Long || value instanceof Double ? 2 : 1);
  }

  @Override
  public final void visitTypeInsn(int opcode, String type) {
    if (opcode != CHECKCAST) {
      replace(opcode == NEW ? 0 : 1);
    }
  }

  @Override
  public final void visitMultiANewArrayInsn(String type, int dimensions) {
    replace(dimensions);
  }

  @Override
  public final void visitJumpInsn(int opcode, Label target) {
    if (opcode == GOTO) {
      jump(target);
      stack.clear();
    } else {
      grow(opcode >= IF_ICMPEQ && opcode <= IF_ACMPNE ? -2 : -1);
      jump(target);
    }
  }

  @Override
  public final void visitTableSwitchInsn(int min, int max, Label other, Label... targets) {
    visitLookupSwitchInsn(other, null, targets);
  }

  @Override
  public final void visitLookupSwitchInsn(Label other, int[] keys, Label[] targets) {
    pop();
    Stream.concat(Stream.of(other), Stream.of(targets)).forEach(this::jump);
  }

  @Override
  public final void visitLabel(Label label) {
    passed.add(label);
    for (Frame<T> from : ahead.getOrDefault(label, List.of())) {
      for (int i = 0; i < from.stack.size(); i++) {
        if (i < stack.size()) {
          stack.set(i, either(stack.get(i), from.stack.get(i)));
        } else {
          stack.add(from.stack.get(i));
        }
      }
      from.variables.forEach((slot, value) -> variables.merge(slot, value, this::either));
    }
    ahead.remove(label);
  }

  /** No jump leads to the handler of an exception, so only this tells of its operand. */
  @Override
  public final void visitFrame(int kind, int count, Object[] locals, int depth, Object[] types) {
    grow(Math.max(0, depth - stack.size()));
  }

  private void jump(Label target) {
    if (!passed.contains(target)) {
      Frame<T> frame = new Frame<>(List.copyOf(stack), Map.copyOf(variables));
      ahead.computeIfAbsent(target, t -> new ArrayList<>()).add(frame);
    }
  }

  private Set<T> either(Set<T> one, Set<T> other) {
    return one == other
        ? one
        : new HashSet<>(Stream.concat(one.stream(), other.stream()).toList());
  }

  private List<Set<T>> take(boolean hasInstance, String descriptor) {
    List<Type> types = operandTypes(hasInstance, descriptor);
    List<Set<T>> operands = new ArrayList<>();
    for (int i = types.size() - 1; i >= 0; i--) {
      grow(1 - types.get(i).getSize());
      operands.add(0, pop());
    }
    return operands;
  }

  private void give(String descriptor, Set<T> result) {
    Type type = Type.getReturnType(descriptor);
    grow(type.getSize());
    if (type.getSort() >= Type.ARRAY) {
      top().addAll(result);
    }
  }

  private Set<T> pop() {
    return stack.isEmpty() ? new HashSet<>() : stack.remove(stack.size() - 1);
  }

  private void replace(int entries) {
    grow(-entries);
    grow(1);
  }

  private void grow(int entries) {
    IntStream.range(entries, 0).forEach(i -> pop());
    IntStream.range(0, entries).forEach(i -> stack.add(new HashSet<>()));
  }
}
