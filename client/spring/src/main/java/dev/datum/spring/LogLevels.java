// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggerGroups;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.context.ConfigurableApplicationContext;

/** Applies changes of "logging.level" to the running loggers. */
final class LogLevels {
  private static final ConfigurationPropertyName NAME =
      ConfigurationPropertyName.of("logging.level");
  // Spring Boot's own configuration has levels for some classes of these libraries.
  private static final String SET_BY_BOOT =
      "org\\.(apache|eclipse|hibernate\\.validator)\\..*\\.[A-Z].*|.*\\.actuate\\.endpoint\\.jmx";

  private final ConfigurableApplicationContext context;
  // The level that each logger had before a change first set it, such as from logback.xml.
  private final Map<String, LogLevel> originals = new HashMap<>();
  // Loggers that have lost the level set at the start. Their level in logback.xml is unknown.
  private final Set<String> unrestorable = new HashSet<>();

  LogLevels(ConfigurableApplicationContext context) {
    this.context = context;
  }

  Map<String, LogLevel> read() {
    return Binder.get(context.getEnvironment())
        .bind(NAME, Bindable.mapOf(String.class, LogLevel.class))
        .orElseGet(Map::of);
  }

  void change(Map<String, LogLevel> before, Map<String, LogLevel> after) {
    LoggingSystem system = context.getBeanProvider(LoggingSystem.class).getIfUnique();
    if (system == null) {
      return;
    }
    Map<String, LogLevel> old = byLogger(before);
    Map<String, LogLevel> next = byLogger(after);
    for (String logger : old.keySet()) {
      LogLevel fallback = logger.equals(LoggingSystem.ROOT_LOGGER_NAME) ? LogLevel.INFO : null;
      if (!next.containsKey(logger)) {
        system.setLogLevel(logger, originals.getOrDefault(logger, fallback));
        if (!originals.containsKey(logger)
            && (hasLoggingConfigFile() || logger.matches(SET_BY_BOOT))) {
          unrestorable.add(logger);
        }
      }
    }
    next.forEach(
        (logger, level) -> {
          var present = old.containsKey(logger) ? null : system.getLoggerConfiguration(logger);
          if (!unrestorable.remove(logger) && present != null) {
            originals.putIfAbsent(logger, present.getConfiguredLevel());
          }
          if (level != old.get(logger)) {
            system.setLogLevel(logger, level);
          }
        });
  }

  /** Reapplies the levels of logger groups, which Spring Cloud's listener has overwritten. */
  void restoreGroups(Map<String, LogLevel> levels) {
    Map<String, LogLevel> overruled = byLogger(levels);
    overruled.keySet().retainAll(levels.keySet());
    overruled.entrySet().removeAll(levels.entrySet());
    context.getBeanProvider(LoggingSystem.class).ifUnique(it -> overruled.forEach(it::setLogLevel));
  }

  /** Returns the removed properties whose loggers get the right level only with a restart. */
  List<String> unrestorable() {
    return unrestorable.stream().map(logger -> NAME + "." + logger).toList();
  }

  private boolean hasLoggingConfigFile() {
    return context.getEnvironment().containsProperty("logging.config")
        || Stream.of("logback", "logback-spring", "log4j2", "log4j2-spring")
            .flatMap(stem -> Stream.of(".xml", ".properties", ".yaml", ".yml").map(stem::concat))
            .anyMatch(file -> context.getResource("classpath:" + file).exists());
  }

  private Map<String, LogLevel> byLogger(Map<String, LogLevel> levels) {
    LoggerGroups groups = context.getBeanProvider(LoggerGroups.class).getIfUnique();
    Map<String, LogLevel> loggers = new HashMap<>();
    levels.forEach(
        (name, level) -> {
          var group = groups == null ? null : groups.get(name);
          if (group != null && group.hasMembers()) {
            group.getMembers().forEach(member -> loggers.put(member, level));
          } else {
            boolean isRoot = name.equalsIgnoreCase("root");
            loggers.put(isRoot ? LoggingSystem.ROOT_LOGGER_NAME : name, level);
          }
        });
    return loggers;
  }
}
