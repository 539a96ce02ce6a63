// SPDX-License-Identifier: Apache-2.0

package dev.datum.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HexFormat;
import java.util.Scanner;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;

/** Calls a provider all the time. Each line of input gets the answers and errors since the last. */
final class Calls {
  private static final Set<String> OUTCOMES = new TreeSet<>();

  private Calls() {}

  static void repeat(Supplier<String> call) throws InterruptedException {
    new Thread(Calls::report).start();
    for (; ; Thread.sleep(50)) {
      String outcome;
      try {
        outcome = call.get();
      } catch (RuntimeException error) {
        outcome = "FAILED " + error;
      }
      synchronized (OUTCOMES) {
        OUTCOMES.add(outcome);
      }
    }
  }

  /** Serves until the input ends. */
  static void report() {
    for (Scanner lines = new Scanner(System.in, UTF_8); lines.hasNextLine(); lines.nextLine()) {
      synchronized (OUTCOMES) {
        byte[] text = String.join(" ", OUTCOMES).getBytes(UTF_8);
        System.out.println("ok\t" + HexFormat.of().formatHex(text));
        OUTCOMES.clear();
      }
    }
    System.exit(0);
  }
}
