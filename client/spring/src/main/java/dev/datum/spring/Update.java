// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import java.lang.reflect.Field;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.BeanFactory;

/**
 * Gives a running bean, which other beans refer to, what a change has made different in a new
 * instance. The other fields keep what the application has put there.
 */
final class Update {
  private final Object bean;
  private final List<Property> properties;
  private final Set<Field> moved = new HashSet<>();
  private final Runnable toOld;
  private Runnable toNew;

  /** With `hasTwin`, the new instance is initialised, so what that derives moves too. */
  Update(Object bean, Recipe recipe, List<Property> properties, boolean hasTwin) {
    this.bean = bean;
    this.properties = properties;
    Set<Use> initialisation = hasTwin ? recipe.initialisation() : Set.of();
    Set<Field> written = Code.fieldsOf(initialisation, Use::isWrite);
    moved.addAll(Code.fieldsOf(initialisation, use -> true));
    moved.removeIf(
        field ->
            !recipe.has(field)
                || !written.contains(field) && BeanUtils.isSimpleValueType(field.getType()));
    properties.forEach(property -> moved.addAll(property.fields()));
    moved.addAll(recipe.unbound.names());
    toOld = copier(bean);
  }

  /** Call it while the static fields still have the values of the trial. */
  void takeFrom(Object instance) {
    toNew = copier(instance);
  }

  void apply() {
    toNew.run();
  }

  void undo() {
    try {
      toOld.run();
    } catch (RuntimeException error) {
      Refresher.LOG.error("A setter has failed at its earlier value", error);
    }
  }

  private Runnable copier(Object source) {
    List<Runnable> setters = properties.stream().map(one -> one.copier(source, bean)).toList();
    // The new instance must not take the bean's place, and may lack what was injected.
    Fields fields =
        Fields.of(source, moved)
            .only(
                (field, value) ->
                    source == bean
                        || value != source
                            && !(value instanceof BeanFactory)
                            && !Code.isAnnotated(field, "Autowired|Inject|Resource"));
    return () -> {
      try {
        setters.forEach(Runnable::run);
      } finally {
        fields.writeTo(bean);
      }
    };
  }
}
