// SPDX-License-Identifier: Apache-2.0
package dev.datum.compat;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;

/**
 * jetcd logs in again and repeats a refused watch every 500 ms, without end. The server must not
 * make it retry faster. The CPU time is only printed, because it depends on the machine's load.
 */
public final class JetcdRetries {
  private static final int CLIENTS = 30;
  private static final String ENDPOINT = System.getenv("ENDPOINTS");
  private static final String CPU = "process_cpu_seconds_total .*";
  private static final String WATCHES = "grpc_server_started_total.*grpc_method=\"Watch\".*";

  private JetcdRetries() {}

  public static void main(String[] arguments) throws Exception {
    ByteSequence app = ByteSequence.from("app", UTF_8);
    List<Client> clients = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      Client client = Connection.to(ENDPOINT);
      client.getKVClient().get(app).get(30, SECONDS);
      clients.add(client);
    }
    Connection.of("root", ENDPOINT).getAuthClient().userRevokeRole(app, app).get(30, SECONDS);
    double quiet = cpuMillisecondsPerSecond();

    for (Client client : clients) client.getWatchClient().watch(app, response -> {});
    long began = System.nanoTime();
    double each = (cpuMillisecondsPerSecond() - quiet) / CLIENTS;
    double watches = metric(WATCHES) / CLIENTS;
    System.out.printf("each client: %.1f watches, %.2f ms of CPU time a second%n", watches, each);
    if (watches < 4) throw new AssertionError("the clients do not retry, so nothing was measured");
    double seconds = (System.nanoTime() - began) / 1e9;
    if (watches > 3 * seconds) throw new AssertionError("refused clients retry too fast");
    System.exit(0);
  }

  private static double cpuMillisecondsPerSecond() throws Exception {
    long began = System.nanoTime();
    double before = metric(CPU);
    SECONDS.sleep(8);
    double milliseconds = (metric(CPU) - before) * 1e3;
    return milliseconds / ((System.nanoTime() - began) / 1e9);
  }

  /** Returns the value in the first line of the server's metrics that matches the pattern. */
  private static double metric(String pattern) throws IOException {
    try (InputStream page = URI.create("http://" + ENDPOINT + "/metrics").toURL().openStream()) {
      String line = new String(page.readAllBytes(), UTF_8).lines()
          .filter(candidate -> candidate.matches(pattern)).findFirst().orElseThrow();
      return Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1));
    }
  }
}
