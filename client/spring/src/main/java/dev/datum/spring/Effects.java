// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntFunction;
import org.springframework.asm.Handle;
import org.springframework.asm.Type;

/**
 * Finds what a method changes, except for the objects that the method itself has made. It follows
 * the calls within one vendor's code, and asks {@link Libraries} about the others.
 */
final class Effects extends Operands<Effects.Place> {
  /** A second run undoes the first two: they overwrite all of a field, or a part of its object. */
  enum Kind {
    REPLACES,
    SETS,
    ALTERS
  }

  /**
   * An object that is older than the call: a parameter, or what its `field` leads to. `this` is the
   * first parameter. With `via`, the value is another object, whose field `via` refers to that one.
   */
  record Place(int parameter, Field field, Field via) {}

  /** `assigns` means the field, and not its object. `getsValue` means one from this method. */
  record Effect(int parameter, Field field, Kind kind, boolean assigns, boolean getsValue) {}

  /** `held` is what the method has stored in the fields of its first parameter. */
  record Summary(Set<Effect> effects, Set<Place> returned, Set<Place> held) {
    Summary() {
      this(new HashSet<>(), new HashSet<>(), new HashSet<>());
    }
  }

  // The parameter that stands for all static state. A library's has no field.
  static final int STATIC = -1;
  private static final Set<Place> STATICS = Set.of(new Place(STATIC, null, null));
  private static final int DEPTH_MAX = 24;
  private static final ClassValue<Map<String, Optional<Summary>>> KNOWN =
      Code.perClass(type -> new ConcurrentHashMap<>());

  private final Class<?> type;
  private final Set<Use> callers;
  private final Summary found;
  private final List<Set<Place>> parameters;
  private boolean isInCallback;

  private Effects(Class<?> type, Set<Use> callers, Summary found, int access, String descriptor) {
    this.type = type;
    this.callers = callers;
    this.found = found;
    parameters = begin(access, descriptor);
    for (int i = 0; i < parameters.size(); i++) {
      parameters.get(i).add(new Place(i, null, null));
    }
  }

  /** Overloads count as one. */
  static Summary of(Use call) {
    Use all = new Use(call.opcode(), call.owner(), call.name(), "(");
    return summarise(all, new HashSet<>()).orElseGet(Summary::new);
  }

  /** Empty for a method whose code is not at hand. */
  private static Optional<Summary> summarise(Use call, Set<Use> callers) {
    String key = call.name() + call.descriptor();
    Map<String, Optional<Summary>> known = KNOWN.get(call.owner());
    if (!known.containsKey(key) && callers.size() < DEPTH_MAX && callers.add(call)) {
      Summary all = new Summary();
      boolean hasCode =
          Code.visit(call, (flags, types) -> new Effects(call.owner(), callers, all, flags, types));
      known.put(key, hasCode ? Optional.of(all) : Optional.empty());
      callers.remove(call);
    }
    return known.getOrDefault(key, Optional.empty());
  }

  @Override
  Set<Place> onMember(int opcode, String owner, String name, String types, List<Set<Place>> in) {
    Class<?> home = Code.load(owner, type);
    if (home == null) {
      return Set.of();
    }
    Use use = new Use(opcode, home, name, types);
    Set<Place> result = use.isCall() ? call(use, in) : access(use, in);
    return Libraries.isConstant(types.substring(types.indexOf(')') + 1)) ? Set.of() : result;
  }

  /** A lambda counts as called at once, with the elements of the object that gets the lambda. */
  @Override
  void onDynamic(String name, List<Handle> targets, List<Set<Place>> captured) {
    for (Handle target : targets) {
      if (target.getTag() >= H_INVOKEVIRTUAL && target.getTag() != H_NEWINVOKESPECIAL) {
        int opcode = target.getTag() == H_INVOKESTATIC ? INVOKESTATIC : INVOKEVIRTUAL;
        callBack(opcode, target.getOwner(), target.getName(), target.getDesc(), captured);
      }
    }
  }

  @Override
  void onArrayStore(Set<Place> array, Set<Place> value) {
    change(array, Kind.ALTERS, true);
  }

  @Override
  void onReturn(Set<Place> value) {
    found.returned.addAll(value);
    if (!parameters.isEmpty()) {
      parameters.get(0).stream().filter(it -> it.via != null).forEach(found.held::add);
    }
  }

  private void callBack(int opcode, String owner, String name, String types, List<Set<Place>> in) {
    List<Set<Place>> operands = new ArrayList<>(in);
    while (operands.size() < operandTypes(opcode != INVOKESTATIC, types).size()) {
      operands.add(new HashSet<>(top()));
    }
    isInCallback = true;
    onMember(opcode, owner, name, types, operands);
    isInCallback = false;
  }

  private Set<Place> access(Use use, List<Set<Place>> in) {
    Field field = Code.fieldOf(use);
    boolean isStatic = use.opcode() == GETSTATIC || use.opcode() == PUTSTATIC;
    Set<Place> object = isStatic ? STATICS : in.get(0);
    if (use.isWrite()) {
      assign(object, field, Kind.REPLACES, true);
      if (!isStatic && field != null) {
        object.addAll(heldIn(field, in.get(1)));
      }
    }
    return inside(object, field);
  }

  private Set<Place> call(Use use, List<Set<Place>> in) {
    boolean passesValue = isInCallback || !use.descriptor().startsWith("()");
    Optional<Summary> read =
        Code.haveOneVendor(use.owner(), type) ? summarise(use, callers) : Optional.empty();
    Summary callee = read.orElseGet(() -> Libraries.guess(use, in.size()));
    IntFunction<Set<Place>> operand = index -> index == STATIC ? STATICS : in.get(index);
    for (Effect one : callee.effects) {
      Set<Place> object = operand.apply(one.parameter);
      if (one.assigns) {
        assign(object, one.field, one.kind, one.getsValue && passesValue);
      } else {
        change(inside(object, one.field), one.kind, one.getsValue && passesValue);
      }
    }
    if (!callee.held.isEmpty()) {
      in.get(0).addAll(resolve(callee.held, operand));
    }
    for (Method task : Code.tasksMadeBy(use, type)) {
      String owner = Type.getInternalName(use.owner());
      String types = Type.getMethodDescriptor(task);
      callBack(INVOKEVIRTUAL, owner, task.getName(), types, in.subList(0, 1));
    }
    return resolve(callee.returned, operand);
  }

  private void assign(Set<Place> object, Field field, Kind kind, boolean getsValue) {
    for (Place place : object) {
      if (place.via == null && place.field == null) {
        found.effects.add(new Effect(place.parameter, field, ifCertain(kind), true, getsValue));
      } else {
        change(Set.of(place), kind == Kind.REPLACES ? Kind.SETS : kind, getsValue);
      }
    }
  }

  private void change(Set<Place> object, Kind kind, boolean getsValue) {
    object.stream()
        .filter(place -> place.via == null)
        .map(place -> new Effect(place.parameter, place.field, ifCertain(kind), false, getsValue))
        .forEach(found.effects::add);
  }

  private Kind ifCertain(Kind kind) {
    return isInCallback || canBeSkipped() ? Kind.ALTERS : kind;
  }

  /** Turns a callee's places into those of this method. */
  private static Set<Place> resolve(Set<Place> places, IntFunction<Set<Place>> operand) {
    Set<Place> all = new HashSet<>();
    for (Place place : places) {
      Set<Place> mine = inside(operand.apply(place.parameter), place.field);
      all.addAll(place.via == null ? mine : heldIn(place.via, mine));
    }
    return all;
  }

  private static List<Place> heldIn(Field via, Set<Place> value) {
    return value.stream().map(place -> new Place(place.parameter, place.field, via)).toList();
  }

  private static Set<Place> inside(Set<Place> object, Field field) {
    if (field == null) {
      return object;
    }
    Set<Place> all = new HashSet<>();
    for (Place place : object) {
      if (place.via == null) {
        all.add(new Place(place.parameter, place.field == null ? field : place.field, null));
      } else if (place.via.equals(field)) {
        all.add(new Place(place.parameter, place.field, null));
      }
    }
    return all;
  }
}
