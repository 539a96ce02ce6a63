// SPDX-License-Identifier: Apache-2.0

package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.datum.shaded.client.applicationspb.ReportRequest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.Banner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.WebApplicationType;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Runs one application at a time beside a fake member. No two tests run at once, because they share
 * the log levels. They are outside the starter's package, because the starter overlooks its own
 * package when it asks who has read a property.
 */
abstract class Rig {
  /** It only ends a test that hangs. */
  static final Duration PATIENCE = Duration.ofMinutes(2);

  private static final PrintStream CONSOLE = System.out;

  final ByteArrayOutputStream output = new ByteArrayOutputStream();
  @TempDir Path home;
  FakeMember member;
  volatile ConfigurableApplicationContext application;

  @RegisterExtension
  final AfterEachCallback showOutput =
      test -> {
        System.setOut(CONSOLE);
        test.getExecutionException().ifPresent(error -> CONSOLE.print(output()));
      };

  @BeforeEach
  void begin() throws IOException {
    System.setOut(new PrintStream(output, true, UTF_8));
    member = new FakeMember();
  }

  @AfterEach
  void end() {
    stop();
    member.close();
  }

  static ConfigurableApplicationContext run(Class<?>[] sources, String... flags) {
    SpringApplication next = new SpringApplication(sources);
    next.setWebApplicationType(WebApplicationType.NONE);
    next.setBannerMode(Banner.Mode.OFF);
    next.setRegisterShutdownHook(false);
    return next.run(flags);
  }

  /** Ends the last application. The flags are separated by blanks. */
  void start(String flags, Class<?>... sources) {
    stop();
    member.forgetApplication();
    String usual =
        " --datum.open-timeout=2m --datum.timeout=2m --datum.cache-file=%s --datum.endpoints=%s";
    application =
        run(sources, (flags + usual.formatted(cacheFile(), member.endpoint())).split(" "));
  }

  void stop() {
    if (application != null) {
      application.close();
      application = null;
    }
  }

  /** Ends the application, and leaves its files as a kill would: without what a stop writes. */
  void crash() throws IOException {
    Path before = home.resolve("crashed");
    Path files = cacheFile().getParent();
    Files.move(files, before);
    stop();
    Files.move(before, files);
  }

  Path cacheFile() {
    Path files = home.resolve("files");
    files.toFile().mkdirs();
    return files.resolve("cache");
  }

  boolean isCached(String value) throws IOException {
    String encoded = Base64.getEncoder().encodeToString(value.getBytes(UTF_8));
    return Files.exists(cacheFile()) && Files.readString(cacheFile()).contains(encoded);
  }

  void awaitCached(String value) throws Exception {
    await("the cache file has " + value, () -> isCached(value));
  }

  /** Writes the files to a new folder, and returns its path with a slash. */
  String folder(Map<String, String> files) throws IOException {
    Path folder = Files.createTempDirectory(home, "local");
    for (String name : files.keySet()) {
      Files.writeString(folder.resolve(Path.of(name).getFileName()), files.get(name));
    }
    return folder + "/";
  }

  String output() {
    return output.toString(UTF_8);
  }

  static void await(String what, Callable<Boolean> holds) throws Exception {
    for (long end = System.nanoTime() + PATIENCE.toNanos(); !holds.call(); Thread.sleep(10)) {
      assertTrue(System.nanoTime() < end, "this has not happened: " + what);
    }
  }

  static void assertHas(String text, String... parts) {
    Stream.of(parts).forEach(part -> assertTrue(text.contains(part), "no " + part + " in " + text));
  }

  static ReportRequest assertAccepted(ReportRequest report) {
    assertEquals("", report.getRefusal() + report.getTrialFailure());
    return report;
  }

  static void assertRefused(String reason, ReportRequest report) {
    assertTrue(report.getRefusedRevision() > 0, "it is not refused: " + report);
    assertHas(report.getRefusal(), reason);
  }
}
