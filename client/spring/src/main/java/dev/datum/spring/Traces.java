// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import dev.datum.spring.Effects.Effect;
import dev.datum.spring.Effects.Kind;
import java.lang.reflect.Field;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.springframework.asm.Opcodes;

/** What the making of a bean changes outside the new instance, and a second making would meet. */
final class Traces {
  private final Set<Effect> outside = new HashSet<>();
  private final Set<Field> injected = new HashSet<>();

  /** The steps tell which fields refer to other beans. */
  Traces(List<Use> steps) {
    steps.stream()
        .flatMap(step -> Effects.of(step).held().stream())
        .filter(place -> place.parameter() != 0 || isInjected(place.field()))
        .forEach(place -> injected.add(place.via()));
  }

  /** True if the code reads a static field that it assigns, so that a second run may differ. */
  static boolean buildOnStatics(Set<Use> uses) {
    return !Collections.disjoint(
        Code.fieldsOf(uses, use -> use.opcode() == Opcodes.GETSTATIC),
        Code.fieldsOf(uses, use -> use.opcode() == Opcodes.PUTSTATIC));
  }

  /** Spring calls each step for each instance, so a step that only overwrites leaves none. */
  static boolean areLeftBySteps(Class<?> type, List<Use> steps) {
    Traces traces = new Traces(steps);
    steps.forEach(step -> traces.add(step, step.owner() == type, true));
    return traces.outside.stream()
        .anyMatch(one -> one.kind() == Kind.ALTERS && !traces.replaces(one.field()));
  }

  /**
   * Spring calls no setter for a missing property, so even overwriting leaves a trace. An update
   * takes care only of the static fields that a setter of the class itself replaces.
   */
  static boolean areLeftBySetters(Recipe recipe, List<Use> steps) {
    for (Use setter : recipe.setters()) {
      Traces traces = new Traces(steps);
      traces.add(setter, true, false);
      Set<Field> restored = setter.owner() == recipe.type ? recipe.unbound.names() : Set.of();
      if (!steps.contains(setter)
          && !traces.outside.stream()
              .allMatch(one -> restored.contains(one.field()) && traces.replaces(one.field()))) {
        return true;
      }
    }
    return false;
  }

  private void add(Use call, boolean isOfNewInstance, boolean takesBeans) {
    for (Effect one : Effects.of(call).effects()) {
      if (one.parameter() == 0 && isOfNewInstance
          ? !one.assigns() && isInjected(one.field())
          : one.parameter() == Effects.STATIC || takesBeans) {
        outside.add(one);
      }
    }
  }

  boolean isInjected(Field field) {
    return field != null
        && (injected.contains(field) || Code.isAnnotated(field, "Autowired|Inject|Resource"));
  }

  private boolean replaces(Field field) {
    return field != null
        && outside.stream().anyMatch(it -> it.kind() == Kind.REPLACES && field.equals(it.field()));
  }
}
