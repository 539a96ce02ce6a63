// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Bytecode.MemberUse;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.BeanFactory;

/**
 * Updates a running properties bean, and can undo the update. The update copies what differs
 * between two new instances, one bound to the old values and one to the new. All other fields keep
 * the state that the application has put there.
 */
final class BeanUpdate {
  /** Holds the field values of one instance, and the arguments for the setters to call. */
  record State(FieldValues values, Map<BeanProperty, Object> arguments) {}

  // Null if the bean is no singleton. The update then changes only static fields.
  private final Object bean;
  private final List<BeanProperty> properties;
  private final Set<Field> derived = new HashSet<>();
  private final Set<Field> toCopy = new HashSet<>();
  private final List<BeanProperty> toSet = new ArrayList<>();
  private State before;
  private State after;

  /** With `usesTrialBean`, the update also copies the fields that the init methods derive. */
  BeanUpdate(
      Object bean,
      CreationAnalysis analysis,
      List<BeanProperty> properties,
      boolean usesTrialBean) {
    this.bean = bean;
    this.properties = new ArrayList<>(bean == null ? List.of() : properties);
    Set<MemberUse> initialisation = usesTrialBean ? analysis.initialisation() : Set.of();
    Set<Field> written = Bytecode.fieldsOf(initialisation, MemberUse::isWrite);
    derived.addAll(Bytecode.fieldsOf(initialisation, use -> true));
    derived.removeIf(
        field ->
            !analysis.has(field)
                || !written.contains(field) && BeanUtils.isSimpleValueType(field.getType()));
    this.properties.forEach(property -> toCopy.addAll(property.fields()));
    derived.removeAll(toCopy);
    toCopy.addAll(derived);
    toCopy.addAll(analysis.staticDefaults.fields());
  }

  /** Saves the instance's state. Call this while the static fields have that instance's values. */
  State stateOf(Object instance) {
    Map<BeanProperty, Object> arguments = new HashMap<>();
    properties.stream()
        .filter(BeanProperty::setterMakesCalls)
        .forEach(property -> arguments.put(property, property.valueIn(instance)));
    // The running bean must not get a reference to the trial's instance or bean factory.
    FieldValues fields =
        FieldValues.of(instance, toCopy)
            .filter((field, value) -> value != instance && !(value instanceof BeanFactory));
    return new State(fields, arguments);
  }

  /**
   * Excludes the properties that the application has modified in the running bean, because the
   * update would discard these modifications. Returns true if no property was excluded.
   */
  boolean excludeModified(State old) {
    FieldValues present = FieldValues.of(bean, toCopy);
    List<BeanProperty> modified = new ArrayList<>(properties);
    modified.removeIf(
        one -> DeepEquality.areEqual(present.get(one.field), old.values.get(one.field)));
    properties.removeAll(modified);
    modified.forEach(one -> toCopy.remove(one.field));
    return modified.isEmpty();
  }

  /** Excludes derived fields that differ for equal properties. Returns true if none differs. */
  boolean excludeRandom(State one, State again) {
    return !toCopy.removeIf(field -> derived.contains(field) && differs(field, one, again));
  }

  void setStates(State old, State next) {
    before = old;
    after = next;
    // Copy each field that a setter assigns, even if equal: the setter may be clearing a cache.
    Set<Field> assigned = new HashSet<>();
    properties.stream()
        .filter(one -> !one.setterMakesCalls())
        .filter(one -> one.fields().stream().anyMatch(field -> differs(field, old, next)))
        .forEach(one -> assigned.addAll(one.assigned()));
    toCopy.retainAll(next.values.fields());
    toCopy.removeIf(field -> !differs(field, old, next) && !assigned.contains(field));
    properties.stream()
        .filter(one -> !DeepEquality.areEqual(old.arguments.get(one), next.arguments.get(one)))
        .forEach(toSet::add);
  }

  void apply() {
    applyState(after);
  }

  void undo() {
    try {
      applyState(before);
    } catch (RuntimeException error) {
      Refresher.LOG.error("A setter has failed at its earlier value", error);
    }
  }

  private void applyState(State state) {
    List<BeanProperty> failed = new ArrayList<>();
    for (BeanProperty property : toSet) {
      try {
        property.set(bean, state.arguments.get(property));
      } catch (RuntimeException mayNeedAnotherProperty) {
        failed.add(property);
      }
    }
    write(state);
    try {
      // Retry the failed setters, but not with null, which a start never passes to a setter.
      failed.stream()
          .filter(property -> property.hasSideEffects() && state.arguments.get(property) != null)
          .forEach(property -> property.set(bean, state.arguments.get(property)));
    } finally {
      write(state);
    }
  }

  /** Skips equal values, so that other beans' references to a refilled collection stay valid. */
  private void write(State state) {
    FieldValues present = FieldValues.of(bean, toCopy);
    state
        .values
        .filter(
            (field, value) ->
                toCopy.contains(field)
                    && !DeepEquality.areEqual(present.get(field), state.values.get(field)))
        .writeTo(bean);
  }

  private static boolean differs(Field field, State one, State other) {
    return !DeepEquality.areEqual(one.values.get(field), other.values.get(field));
  }
}
