// SPDX-License-Identifier: Apache-2.0

package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The lines of the common file and of the profile's file, by the setting that they belong to. */
record KindsFiles(Map<String, String> common, Map<String, String> profile) {
  static final String COMMON_KEY = "/kinds/application.properties";
  static final String PROFILE_KEY = "/kinds/application-prod.properties";
  static final Map<String, List<String>> CHOICES = readChoices();
  static final String FEATURE_ON = "feature.on=true\nfeature.key=a";
  static final KindsFiles FIRST =
      new KindsFiles(Map.of(), Map.of("jasypt", "jasypt.encryptor.pool-size=2"))
          .withCommon("value.port", "value.port=1")
          .withCommon("static", "static.folder=first")
          .withCommon("feature", FEATURE_ON)
          .withCommon("id", "effects.id=${random.uuid}")
          .withCommon("store", "store.place=a")
          .withCommon("root", "store.url=http://ann:old@127.0.0.1/");
  // It has a value for each setting.
  static final KindsFiles FULL = FIRST.withAll("", 1).with("feature", FEATURE_ON);
  // A start must not get the condition or the log level of this change either.
  static final KindsFiles REFUSED =
      FULL.with("derived", "derived.words=bad ${outer}")
          .with("logging.level", "logging.level.till=trace")
          .with("feature", "feature.on=false");

  KindsFiles withCommon(String setting, String lines) {
    return new KindsFiles(put(common, setting, lines), profile);
  }

  /** Changes the profile's file, which wins. */
  KindsFiles with(String setting, String lines) {
    return new KindsFiles(common, put(profile, setting, lines));
  }

  KindsFiles without(String setting) {
    return withCommon(setting, "").with(setting, "");
  }

  /** Gives this choice to all settings that begin with the prefix. */
  KindsFiles withAll(String prefix, int choice) {
    KindsFiles all = this;
    for (String setting : CHOICES.keySet()) {
      List<String> lines = CHOICES.get(setting);
      if (setting.startsWith(prefix) && choice < lines.size()) {
        all = all.without(setting).with(setting, lines.get(choice));
      }
    }
    return all;
  }

  Map<String, String> keys() {
    return Map.of(COMMON_KEY, text("common", common), PROFILE_KEY, text("prod", profile));
  }

  private static String text(String name, Map<String, String> lines) {
    return "file=" + name + "\n" + lines.values().stream().sorted().collect(joining("\n"));
  }

  private static Map<String, String> put(Map<String, String> file, String setting, String lines) {
    Map<String, String> next = new HashMap<>(file);
    next.put(setting, lines);
    return next;
  }

  private static Map<String, List<String>> readChoices() {
    Map<String, List<String>> choices = new TreeMap<>();
    try (InputStream table = KindsFiles.class.getResourceAsStream("/kinds/choices.txt")) {
      new String(table.readAllBytes(), UTF_8)
          .lines()
          .filter(row -> !row.startsWith("#"))
          .map(row -> Stream.of(row.split("\\|")).map(it -> it.strip().translateEscapes()).toList())
          .forEach(row -> choices.put(row.get(0), row.subList(1, row.size())));
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
    return choices;
  }
}
