// SPDX-License-Identifier: Apache-2.0

package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.core.env.Environment;

/**
 * Prints the CPU time of a start, and of a getProperty() after the start. Each run has a JVM of its
 * own. Runs with the starter alternate with runs that read a plain file and lack Datum's jars.
 */
final class Benchmark {
  private static final int RUNS = 5;
  private static final int READS = 200_000;
  private static final String FILE = "shop: {greeting: hello, orders: 5}\ncity: Bern\n";

  /** Starts the application, and prints the start's milliseconds and a read's nanoseconds. */
  static final class Run {
    public static void main(String[] flags) {
      try (var shop = SpringApplication.run(Shop.class, flags)) {
        long startMs = ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
        // The first rounds give the JIT compiler time for its work.
        long readNs = 0;
        for (int round = 0; round < 5; round++) {
          readNs = timeRead(shop.getEnvironment());
        }
        System.out.println(startMs + " " + readNs);
      }
    }

    private static long timeRead(Environment environment) {
      long began = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
      for (int i = 0; i < READS; i++) {
        if (!"hello".equals(environment.getProperty("shop.greeting"))) {
          throw new AssertionError("the application has not read its file");
        }
      }
      return (ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - began) / READS;
    }
  }

  public static void main(String[] none) throws Exception {
    String all = System.getProperty("java.class.path");
    List<String> withoutDatum =
        Stream.of(all.split(File.pathSeparator))
            .filter(jar -> !Path.of(jar).getFileName().toString().startsWith("datum-"))
            .toList();
    Path file = Files.writeString(Files.createTempFile("shop", ".yml"), FILE);
    List<String[]> starter = new ArrayList<>();
    List<String[]> plain = new ArrayList<>();
    try (FakeMember member = new FakeMember()) {
      member.write(Map.of("/shop/application.yml", FILE));
      for (int i = 0; i < RUNS; i++) {
        starter.add(run(all, "datum:/shop/", member));
        plain.add(run(String.join(File.pathSeparator, withoutDatum), "file:" + file, member));
      }
    } finally {
      Files.delete(file);
    }
    print("with the starter", starter);
    print("with a plain file", plain);
  }

  private static String[] run(String classPath, String location, FakeMember member)
      throws Exception {
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--class-path=" + classPath,
                Run.class.getName(),
                "--spring.config.name=none",
                "--spring.config.import=" + location,
                "--spring.main.web-application-type=none",
                "--spring.main.banner-mode=off",
                "--logging.level.root=off",
                "--datum.endpoints=" + member.endpoint())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    if (process.waitFor() != 0) {
      throw new AssertionError("a run has failed: " + output);
    }
    return output.strip().split(" ");
  }

  private static void print(String title, List<String[]> runs) {
    System.out.printf(
        "%s: a start takes %s ms, and getProperty %s ns%n",
        title, sorted(runs, 0), sorted(runs, 1));
  }

  private static List<Long> sorted(List<String[]> runs, int column) {
    return runs.stream().map(run -> Long.valueOf(run[column])).sorted().toList();
  }
}
