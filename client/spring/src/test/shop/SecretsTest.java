// SPDX-License-Identifier: Apache-2.0

package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.datum.spring.Datum;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;

/** The program age seals the values. No output and no report may have the marker Qx7. */
class SecretsTest extends Rig {
  @ConfigurationProperties("db")
  record Login(String password, String mode) {
    Login {
      if ("picky".equals(mode)) {
        throw new IllegalArgumentException("cannot use " + password);
      }
    }
  }

  @EnableAutoConfiguration
  @EnableConfigurationProperties(Login.class)
  static class Database {}

  private static final String FILE = "/shop/application.yml";
  private static final String SECRET = "/shop/secrets/db";
  private static final String USE = "db.password: ${secret.db}\n";

  @BeforeEach
  void writeFiles() throws IOException {
    for (String name : List.of("own", "other")) {
      runProgram("", "age-keygen", "-o", name);
    }
    member.write(Map.of(FILE, USE, SECRET, sealed("Qx7first", "own")));
  }

  @Test
  void eachPasswordArrivesExactly() throws Exception {
    startDatabase("own");
    List<String> parts = List.of("${", "}", "\\", "$", "{", ":", "'", "\"", "ü", " ", "\n", "db.x");
    Random random = new Random(Long.getLong("seed", 1));
    for (int i = 0; i < 40; i++) {
      String password = i + "";
      for (int part = 0; part < 6; part++) {
        password += parts.get(random.nextInt(parts.size()));
      }
      assertAccepted(member.apply(Map.of(SECRET, sealed(password, "own"))));
      assertEquals(password, password());
      assertEquals(password, application.getEnvironment().getProperty("db.password"));
    }
  }

  @Test
  void keepsThePasswordAtEachRefusalAndQuotesNothing() throws Exception {
    startDatabase("own");
    String good = sealed("Qx7first", "own");
    Map<Map<String, String>, String> reasons =
        Map.of(
            Map.of(FILE, USE, SECRET, "Qx7plain"), "is not sealed",
            Map.of(FILE, USE, SECRET, good.replaceFirst("\n.", "\n")), "is damaged",
            Map.of(FILE, USE, SECRET, sealed("Qx7next", "other")), "for other identities",
            Map.of(FILE, "db.password: ${secret.bd}", SECRET, good), "has a placeholder",
            Map.of(FILE, USE + "db.mode: picky", SECRET, good), "cannot use ***",
            Map.of(FILE, "db: {password: Qx7plain, mode: picky}", SECRET, good), "cannot use ***",
            Map.of(FILE, "db.password: !Qx7tag", SECRET, good), "line 1",
            Map.of(FILE, "db.password: *Qx7alias", SECRET, good), "line 1",
            Map.of(FILE, "db.password: !!int Qx7", SECRET, good), FILE);
    for (var bad : reasons.entrySet()) {
      var report = member.apply(bad.getKey());
      assertRefused(bad.getValue(), report);
      assertEquals("Qx7first", password());
      assertFalse((report + output()).contains("Qx7"), report + output());
    }
  }

  @Test
  void takesNewIdentitiesAndStartsFromTheCache() throws Exception {
    String first = sealed("Qx7first", "own");
    member.write(Map.of(SECRET, first));
    startDatabase("own");
    String next = sealed("Qx7next", "other");
    assertRefused("for other identities", member.apply(Map.of(SECRET, next)));
    Files.write(
        home.resolve("own"), Files.readAllBytes(home.resolve("other")), StandardOpenOption.APPEND);
    await("the new password", () -> password().equals("Qx7next"));
    Files.write(home.resolve("own"), Files.readAllBytes(home.resolve("other")));
    assertRefused("for other identities", member.apply(Map.of(SECRET, first)));
    assertAccepted(member.apply(Map.of(SECRET, next)));
    awaitCached(next);
    assertFalse(isCached("Qx7next"));
    member.setDown(true);
    startDatabase("own");
    assertEquals("Qx7next", password());
  }

  @Test
  void doesNotStartWithoutAnIdentityOrTheSecret() {
    assertHas(failureOfStart("missing"), "there is no identity");
    member.write(Map.of(FILE, "db.password: ${secret.bd}"));
    assertHas(failureOfStart("own"), "db.password has a placeholder");
  }

  @Test
  void logsNoSecretIfTheStartFails() {
    member.write(Map.of(FILE, USE + "db.mode: picky"));
    failureOfStart("own");
    assertHas(output(), "cannot use ***");
    assertFalse(output().contains("Qx7"), output());
  }

  @Test
  void refusesUsedPlaceholdersAlsoWithoutTheSettings() {
    member.write(Map.of(FILE, "db.password: old"));
    start("--spring.config.import=datum:/shop/", Database.class);
    assertAccepted(member.apply(Map.of(FILE, "db.password: old\nother: ${secret.db}")));
    assertRefused("datum.secrets is not set", member.apply(Map.of(FILE, USE)));
    String indirect = "db.password: ${other}\nother: ${secret.db}";
    assertRefused("datum.secrets is not set", member.apply(Map.of(FILE, indirect)));
    assertEquals("old", password());
    member.write(Map.of(FILE, "db.password: old"));
    start("--spring.config.import=datum:/shop/ --db.password=own", Database.class);
    assertAccepted(member.apply(Map.of(FILE, USE)));
  }

  @Test
  void refusesWhatStandsInPlaceOfTheSecretAndLeavesOtherTexts() throws Exception {
    member.write(Map.of("/shared/mail", sealed("Qx7shared", "own")));
    startDatabase("own");
    for (String typo : List.of("${secrets.db}", "${db}", "${secret/db}")) {
      assertRefused("has a placeholder", member.apply(Map.of(FILE, "db.password: " + typo)));
    }
    String pasted = "db.password: |\n" + sealed("Qx7next", "own").indent(2);
    assertRefused("is sealed", member.apply(Map.of(FILE, pasted)));
    String texts = "db.mode: Dear ${name}\nothers.password: ${secret.theirs}\n";
    assertAccepted(member.apply(Map.of(FILE, texts + "db.password: ${secret.mail}")));
    assertEquals("Qx7shared", password());
  }

  private String failureOfStart(String identity) {
    String text = "";
    Throwable error = assertThrows(RuntimeException.class, () -> startDatabase(identity));
    for (; error != null; error = error.getCause()) {
      text += error.getMessage();
    }
    return text;
  }

  private void startDatabase(String identity) {
    start(
        "--spring.config.import=datum:/shop/ --datum.secrets=/shared/,/shop/secrets"
            + " --datum.identity-file="
            + home.resolve(identity),
        Database.class);
  }

  private String password() {
    return application.getBean(Datum.class).settings().get(Login.class).password();
  }

  private String sealed(String plain, String identity) throws IOException {
    return runProgram(plain, "age", "--encrypt", "--armor", "--identity", identity);
  }

  private String runProgram(String input, String... words) throws IOException {
    Process process = new ProcessBuilder(words).directory(home.toFile()).start();
    try (var in = process.getOutputStream()) {
      in.write(input.getBytes(UTF_8));
    }
    return new String(process.getInputStream().readAllBytes(), UTF_8);
  }
}
