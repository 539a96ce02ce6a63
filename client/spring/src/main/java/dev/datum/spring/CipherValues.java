// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Decrypts the "{cipher}" values of a change. Spring Cloud decrypts only at the start, into a
 * property source that takes precedence over all other sources.
 */
final class CipherValues {
  static final String PACKAGE = "org.springframework.cloud.bootstrap.encrypt.";
  private static final String SOURCE = "decrypted";

  private CipherValues() {}

  /** Returns the properties whose new values Spring Cloud's decrypted source hides. */
  static List<String> shadowed(ConfigurableEnvironment environment, Set<String> properties) {
    if (!(environment.getPropertySources().get(SOURCE) instanceof MapPropertySource source)) {
      return List.of();
    }
    var names = Stream.of(source.getPropertyNames()).map(CipherValues::wholeName).toList();
    return properties.stream().filter(property -> names.contains(wholeName(property))).toList();
  }

  private static ConfigurationPropertyName wholeName(String property) {
    return ImportedProperties.relaxed(RestartReport.withoutIndex(property));
  }

  /** Maps each cipher to its plain text, or throws as a start would. Call it during a trial. */
  static Map<Object, Object> decrypt(ConfigurableEnvironment environment, Snapshot snapshot) {
    String name = PACKAGE + "DecryptEnvironmentPostProcessor";
    if (!ClassUtils.isPresent(name, null)) {
      return Map.of();
    }
    Map<String, Object> ciphers = new HashMap<>();
    for (String property : snapshot.changesSince(new Snapshot())) {
      snapshot
          .valuesOf(property)
          .filter(value -> value.startsWith("{cipher}"))
          .forEach(value -> ciphers.put(property, value));
    }
    if (ciphers.isEmpty()) {
      return Map.of();
    }
    StandardEnvironment copy = new StandardEnvironment();
    environment.getPropertySources().stream()
        .filter(it -> !ConfigurationPropertySources.isAttachedConfigurationPropertySource(it))
        .forEach(copy.getPropertySources()::addLast);
    copy.getPropertySources().remove(SOURCE);
    ciphers.replaceAll((property, value) -> copy.getProperty(property));
    Class<?> type = ClassUtils.resolveClassName(name, null);
    ReflectionUtils.invokeMethod(
        ClassUtils.getMethod(
            type, "postProcessEnvironment", ConfigurableEnvironment.class, SpringApplication.class),
        BeanUtils.instantiateClass(type),
        copy,
        null);
    Map<Object, Object> texts = new HashMap<>();
    if (copy.getPropertySources().get(SOURCE) instanceof MapPropertySource plain) {
      ciphers.keySet().retainAll(plain.getSource().keySet());
      ciphers.forEach((property, text) -> texts.put(text, plain.getProperty(property)));
    }
    return texts;
  }
}
