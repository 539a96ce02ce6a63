// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.lang.reflect.Field;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.objenesis.SpringObjenesis;
import org.springframework.util.ClassUtils;

/** Moves the state of a freshly made twin into a running bean, which other beans refer to. */
final class Update {
  final Object twin;
  private final String name;
  private final DefaultListableBeanFactory workshop;
  private final Object bean;
  private final Predicate<Field> differs;
  private final Fields statics;
  private final Runnable remember;
  private final Fields before;
  private final Fields staticsBefore;

  Update(
      String name,
      DefaultListableBeanFactory workshop,
      Object twin,
      Object bean,
      Predicate<Field> differs,
      Fields statics,
      Runnable remember) {
    this.name = name;
    this.workshop = workshop;
    this.twin = twin;
    this.bean = bean;
    this.statics = statics;
    this.remember = remember;
    before = Fields.of(bean);
    staticsBefore = Fields.staticOf(ClassUtils.getUserClass(bean));
    Map<Field, Boolean> decided = new HashMap<>();
    this.differs = field -> decided.computeIfAbsent(field, differs::test);
  }

  void apply() {
    Fields.of(twin).writeTo(bean, differs);
    statics.writeTo(null);
  }

  void undo() {
    before.writeTo(bean, differs);
    staticsBefore.writeTo(null);
  }

  /** Ends the twin of a refused change. */
  void discard() {
    workshop.destroySingletons();
    staticsBefore.writeTo(null);
  }

  /** Runs @PreDestroy on the old state, which closes what the last initialisation has opened. */
  void finish() {
    Object old = new SpringObjenesis().newInstance(bean.getClass());
    before.writeTo(old);
    workshop.destroyBean(name, old);
    statics.writeTo(null);
    remember.run();
  }
}
