// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.config.BeanDefinitionVisitor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.util.StringValueResolver;

/**
 * Saves the placeholders in bean definitions, such as those from XML, before Spring replaces the
 * placeholders. {@link InjectionChecker} resolves the saved texts again for each change.
 */
final class DefinitionPlaceholders implements BeanDefinitionRegistryPostProcessor {
  private final Map<String, List<String>> byBean = new HashMap<>();

  List<String> of(String bean) {
    return byBean.getOrDefault(bean, List.of());
  }

  @Override
  public void postProcessBeanDefinitionRegistry(BeanDefinitionRegistry registry) {}

  @Override
  public void postProcessBeanFactory(ConfigurableListableBeanFactory factory) {
    for (String bean : factory.getBeanDefinitionNames()) {
      StringValueResolver keep =
          text -> {
            if (text.contains("${")) {
              byBean.computeIfAbsent(bean, name -> new ArrayList<>()).add(text);
            }
            return text;
          };
      new BeanDefinitionVisitor(keep).visitBeanDefinition(factory.getBeanDefinition(bean));
    }
  }
}
