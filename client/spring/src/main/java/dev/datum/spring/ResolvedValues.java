// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.Environment;

/**
 * Holds the property values below one prefix as text, with placeholders resolved. Comparing two
 * instances finds the changed properties of a bean, also if only a placeholder's value changed.
 */
final class ResolvedValues {
  // The outer key is the first name element after the prefix. The inner key is the rest.
  private final Map<String, Map<String, List<String>>> values = new LinkedHashMap<>();

  ResolvedValues(Environment environment, ConfigurationPropertyName prefix) {
    int first = prefix.getNumberOfElements();
    for (var source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource listed) {
        for (ConfigurationPropertyName name : listed.filter(prefix::isAncestorOf)) {
          String text = textOf(environment, source, name);
          if (text != null) {
            String written =
                IntStream.range(first + 1, name.getNumberOfElements())
                    .mapToObj(i -> "." + name.getElement(i, Form.ORIGINAL))
                    .collect(Collectors.joining());
            // Spring takes a whole list from one source, so another source is a change too.
            values
                .computeIfAbsent(name.getElement(first, Form.UNIFORM), n -> new LinkedHashMap<>())
                .putIfAbsent(written, List.of(text, listed.getUnderlyingSource().toString()));
          }
        }
      }
    }
  }

  List<BeanProperty> changesSince(ResolvedValues before, CreationAnalysis analysis) {
    return Stream.concat(before.values.keySet().stream(), values.keySet().stream())
        .distinct()
        .filter(first -> !DeepEquality.areEqual(before.values.get(first), values.get(first)))
        .map(first -> new BeanProperty(analysis, first))
        .toList();
  }

  Stream<BeanProperty> sameAs(ResolvedValues before, CreationAnalysis analysis) {
    return values.keySet().stream()
        .filter(first -> DeepEquality.areEqual(before.values.get(first), values.get(first)))
        .map(first -> new BeanProperty(analysis, first));
  }

  boolean isEmpty() {
    return values.isEmpty();
  }

  Set<String> namesOf(BeanProperty property) {
    return values.getOrDefault(property.name, Map.of()).keySet();
  }

  private static String textOf(
      Environment environment, ConfigurationPropertySource source, ConfigurationPropertyName name) {
    try {
      var property = source.getConfigurationProperty(name);
      // "${random.uuid}" stays unresolved, or each comparison would find a change.
      return property == null
          ? null
          : environment.resolvePlaceholders(
              property.getValue().toString().replace("${random.", "{random."));
    } catch (RuntimeException error) {
      // An overridden value may be unresolvable. If the value is in use, the binder refuses it.
      return "";
    }
  }
}
