// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ReflectionUtils;

/** Lets Spring create, bind, validate and initialise a twin of a bean, beside the context. */
final class Workshop implements BeanPostProcessor {
  // The others would give a twin proxies, timers or events, or record it in place of the bean.
  private static final String PROCESSORS =
      "(Autowired|Common)AnnotationBeanPostProcessor|ApplicationContextAwareProcessor"
          + "|ConfigurationPropertiesBindingPostProcessor";

  private final DefaultListableBeanFactory factory;
  private final Map<Object, Object> standIns;
  private final List<Fields> injected = new ArrayList<>();

  /** While it is bound and initialised, the twin has the stand-ins in place of those beans. */
  Workshop(DefaultListableBeanFactory factory, Map<Object, Object> standIns) {
    this.factory = factory;
    this.standIns = standIns;
  }

  Object make(String name) {
    DefaultListableBeanFactory own = new DefaultListableBeanFactory(factory);
    own.copyConfigurationFrom(factory);
    own.addEmbeddedValueResolver(factory::resolveEmbeddedValue);
    own.getBeanPostProcessors().removeIf(it -> !it.getClass().getSimpleName().matches(PROCESSORS));
    own.getBeanPostProcessors().add(0, this);
    var definition = (RootBeanDefinition) factory.getMergedBeanDefinition(name);
    own.registerBeanDefinition(name, definition.cloneBeanDefinition());
    Object twin = own.getBean(name);
    injected.forEach(fields -> fields.writeTo(twin));
    return twin;
  }

  @Override
  public Object postProcessBeforeInitialization(Object twin, String name) {
    standIns.forEach(
        (bean, standIn) -> {
          Fields places = Fields.holding(twin, bean);
          injected.add(places);
          places.names().forEach(field -> ReflectionUtils.setField(field, twin, standIn));
        });
    return twin;
  }
}
