// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ReflectionUtils;

/**
 * Creates a trial bean: a second instance of a properties bean, which Spring injects, binds,
 * validates and initialises in a child factory. The application never sees the trial bean.
 */
final class TrialBeanFactory implements BeanPostProcessor {
  // Other post processors would give the trial bean proxies, scheduled tasks or events.
  private static final String PROCESSORS =
      "(Autowired|Common)AnnotationBeanPostProcessor|ApplicationContextAwareProcessor"
          + "|ConfigurationPropertiesBindingPostProcessor";

  private final DefaultListableBeanFactory factory;
  private final Map<Object, Object> substitutes;
  private final List<FieldValues> injected = new ArrayList<>();

  /** `substitutes` replace injected beans while the trial bean is bound and initialised. */
  TrialBeanFactory(DefaultListableBeanFactory factory, Map<Object, Object> substitutes) {
    this.factory = factory;
    this.substitutes = substitutes;
  }

  Object create(String name) {
    DefaultListableBeanFactory child = new DefaultListableBeanFactory(factory);
    child.copyConfigurationFrom(factory);
    child.addEmbeddedValueResolver(factory::resolveEmbeddedValue);
    child
        .getBeanPostProcessors()
        .removeIf(it -> !it.getClass().getSimpleName().matches(PROCESSORS));
    child.getBeanPostProcessors().add(0, this);
    var definition = (RootBeanDefinition) factory.getMergedBeanDefinition(name);
    child.registerBeanDefinition(name, definition.cloneBeanDefinition());
    Object trialBean = child.getBean(name);
    injected.forEach(fields -> fields.writeTo(trialBean));
    return trialBean;
  }

  @Override
  public Object postProcessBeforeInitialization(Object trialBean, String name) {
    substitutes.forEach(
        (bean, substitute) -> {
          FieldValues holders = FieldValues.holding(trialBean, bean);
          injected.add(holders);
          holders.fields().forEach(field -> ReflectionUtils.setField(field, trialBean, substitute));
        });
    return trialBean;
  }
}
