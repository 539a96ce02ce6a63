// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import com.google.protobuf.ByteString;
import dev.datum.client.applicationspb.ReportRequest;
import dev.datum.client.applicationspb.ReportRequest.Limit;
import dev.datum.client.applicationspb.ReportResponse;
import dev.datum.client.applicationspb.Trial;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** Tells the member which revision the application has accepted or refused. */
final class Reporter {
  // No acceptance is reported for this long, or until the first binding, which may refuse the view.
  // An application without a binding just reads the views.
  private static final long BINDING_WAIT_NANOS = TimeUnit.SECONDS.toNanos(15);
  // The ids of one process differ only in their last 16 bits, so a stage can take them together.
  private static final AtomicLong LAST_ID =
      new AtomicLong(UUID.randomUUID().getLeastSignificantBits() << 16);

  final ReadKeys readKeys = new ReadKeys();
  final Requests requests = new Requests();
  // Opens when the member has answered a call, or the call has ended.
  final CountDownLatch answered = new CountDownLatch(1);
  private final Options options;
  private final ReportRequest.Builder report = ReportRequest.newBuilder();
  private boolean hasJudged;
  private boolean shutsDown;
  // The keys whose values the start has taken from a trial that was not written.
  private String kept = "";
  // The rollout of a trial that has arrived, and waits for a long callback. Reports name it,
  // because the application will load the trial even if the rollout ends meanwhile.
  private long arrived;
  // Completes when the newest Report call ends.
  private CompletableFuture<Status> end = CompletableFuture.completedFuture(Status.OK);
  private long acceptsFrom = System.nanoTime() + BINDING_WAIT_NANOS;

  Reporter(Options options) {
    this.options = options;
    report.setId(LAST_ID.incrementAndGet());
    report.setStarts(!options.hasStarted);
    options.followed.forEach(prefix -> report.addPrefixes(ByteString.copyFromUtf8(prefix)));
    options.labels.forEach((name, value) -> report.addLabels(name + "=" + value));
    // An application without any callback may have read its settings only at its start.
    report.setTries(options.hasOnChange || options.health != null);
  }

  synchronized void noteView(View view) {
    if (!report.getHadKeys() && view != null && !view.values.isEmpty()) {
      report.setHadKeys(true);
      notifyAll();
    }
  }

  synchronized void noteBinding() {
    acceptsFrom = System.nanoTime();
    report.setTries(true);
    notifyAll();
  }

  private synchronized void noteArrival(long id) {
    arrived = id;
    notifyAll();
  }

  /** Returns true if the application has failed its trial already. */
  synchronized boolean noteRollout(Trial sent) {
    if (report.getRollout() != sent.getRollout()) {
      requests.addTo(report);
      final boolean starts = report.getStarts() && report.getRollout() == 0;
      noteTried(0);
      report.setRollout(sent.getRollout()).clearTrialFailure().setStarts(starts);
      report.getDuringBuilder().clear();
      if (sent.hasBefore()) {
        report.setBefore(sent.getBefore());
      }
    }
    return !report.getTrialFailure().isEmpty();
  }

  /** True until the application has its first keys, or is healthy with a trial from its start. */
  synchronized boolean isStarting() {
    return report.getStarts();
  }

  synchronized void endStart() {
    report.clearStarts();
    notifyAll();
  }

  /** The health checks that have failed since before the trial. */
  synchronized List<String> failing() {
    return List.of(report.getBefore().getFailing().split(", "));
  }

  synchronized void noteFailing(Collection<String> names) {
    report.getBeforeBuilder().setFailing(String.join(", ", names));
  }

  /** A slow exit must not count as bake time. */
  synchronized void noteShutdown() {
    shutsDown = true;
  }

  synchronized void noteTried(long milliseconds) {
    long tried = shutsDown ? 0 : milliseconds;
    // The application has accepted the revision only together with the trial's values.
    if (tried == 0 && report.getTriedMs() > 0) {
      report.clearAcceptedRevision();
    }
    report.setTriedMs(tried);
    report.setStarts(report.getStarts() && milliseconds == 1);
    notifyAll();
  }

  synchronized void noteFailure(String why) {
    report.setTrialFailure(cut(why.isEmpty() ? "refused" : why, Limit.REFUSAL_BYTES_MAX));
    notifyAll();
  }

  /** Waits a moment until the member has the last report. */
  void sayStop() {
    CompletableFuture<Status> last;
    synchronized (this) {
      if (report.getRollout() == 0 && (!hasJudged || !report.getTries())) {
        return;
      }
      report.setStops(true);
      last = end.copy();
      notifyAll();
    }
    last.completeOnTimeout(Status.OK, 1, TimeUnit.SECONDS).join();
  }

  synchronized void needsRestart(String settings) {
    report.setNeedsRestart(cut(settings, Limit.REFUSAL_BYTES_MAX));
    notifyAll();
  }

  synchronized void noteKept(String names) {
    kept = cut(names, Limit.REFUSAL_BYTES_MAX);
  }

  /** The refusal is empty if the view is accepted. */
  synchronized void judge(View view, String refusal) {
    if (view.stale()) {
      return;
    }
    report.setRefusal(cut(refusal, Limit.REFUSAL_BYTES_MAX));
    report.setRefusedRevision(refusal.isEmpty() ? 0 : view.revision());
    if (refusal.isEmpty()) {
      report.setAcceptedRevision(view.revision());
    } else if (report.getAcceptedRevision() >= view.revision()) {
      // A new binding can refuse a revision that was accepted already.
      report.clearAcceptedRevision();
    }
    hasJudged = true;
    notifyAll();
  }

  /** For a new connection. After a restore, the same numbers mean other revisions. */
  synchronized void forget() {
    report.clearAcceptedRevision().clearRefusedRevision().clearRefusal();
  }

  /**
   * Reports until the returned thread is interrupted. So the application stays listed during a long
   * callback, and gets its changes also if the member takes no reports.
   */
  Thread start(Session session, Config config) {
    Thread thread = new Thread(() -> keepReporting(session, config), "datum-config-report");
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  private void keepReporting(Session session, Config config) {
    String name = cut(options.name.isEmpty() ? defaultName() : options.name, Limit.NAME_BYTES_MAX);
    try {
      for (Causes told = new Causes(); !session.isClosed(); ) {
        final Status ended = send(session, name, config);
        answered.countDown();
        // Pause first: if the session fails too, its own error is enough.
        Thread.sleep(options.timeout.toMillis() / 3);
        // End the trial, because without the Report call no abort of the rollout would arrive.
        config.takeTrial(session, Trial.getDefaultInstance());
        if (ended.isOk() || ended.getCode() == Status.Code.UNIMPLEMENTED) {
          return;
        }
        String text = Causes.textOf(ended.asException());
        if (told.isNew("", text)) {
          config.report(new IOException("the member takes no report: " + text));
        }
        session.forgetToken();
      }
    } catch (InterruptedException closed) {
      Thread.currentThread().interrupt();
    }
  }

  private Status send(Session session, String name, Config config) throws InterruptedException {
    CompletableFuture<Status> ended = new CompletableFuture<>();
    ClassLoader loader = Thread.currentThread().getContextClassLoader();
    ClientCall<ReportRequest, ReportResponse> call;
    try {
      call =
          session.report(
              new ClientCall.Listener<>() {
                @Override
                public void onMessage(ReportResponse response) {
                  if (response.hasTrial()) {
                    noteArrival(response.getTrial().getRollout());
                    try {
                      runWith(loader, () -> config.takeTrial(session, response.getTrial()));
                    } finally {
                      noteArrival(0);
                    }
                  }
                  answered.countDown();
                }

                @Override
                public void onClose(Status status, Metadata trailers) {
                  ended.complete(status);
                  synchronized (Reporter.this) {
                    Reporter.this.notifyAll();
                  }
                }
              });
    } catch (StatusRuntimeException error) {
      return error.getStatus();
    }
    synchronized (this) {
      end = ended;
      while (!ended.isDone()) {
        long held = acceptsFrom - System.nanoTime();
        if (hasJudged || report.getStarts() || report.getRollout() != 0) {
          requests.addTo(report);
          ReportRequest.Builder sent = report.clone().setName(name);
          if (arrived != 0 && sent.getRollout() == 0 && sent.getTriedMs() == 0) {
            sent.setRollout(arrived).clearTrialFailure();
          }
          if (!sent.getStarts()) {
            sent.addAllReadKeys(readKeys.checksums(options.prefix));
          }
          if (sent.getNeedsRestart().isEmpty()) {
            sent.setNeedsRestart(kept);
          }
          if (sent.getTriedMs() > 0 && sent.getNeedsRestart().isEmpty()) {
            sent.setNeedsRestart(cut(readKeys.anyUntried(), Limit.REFUSAL_BYTES_MAX));
          }
          if (held > 0) {
            sent.clearAcceptedRevision().clearTries();
          }
          call.sendMessage(sent.setTries(sent.getTries() || sent.getTriedMs() > 0).build());
          if (sent.getStops()) {
            call.halfClose();
            break;
          }
        }
        long repeat = TimeUnit.SECONDS.toNanos(Limit.REPEAT_SECONDS_VALUE);
        TimeUnit.NANOSECONDS.timedWait(this, held > 0 ? Math.min(held, repeat) : repeat);
      }
    }
    return ended.join();
  }

  /** The threads of gRPC are shared, and may lack the class loader that callbacks need. */
  private static void runWith(ClassLoader loader, Runnable callbacks) {
    ClassLoader before = Thread.currentThread().getContextClassLoader();
    Thread.currentThread().setContextClassLoader(loader);
    try {
      callbacks.run();
    } finally {
      Thread.currentThread().setContextClassLoader(before);
    }
  }

  /** The arguments are left out, because they may have secrets. */
  private String defaultName() {
    String main = System.getProperty("sun.java.command", "java").split(" ", 2)[0];
    String program = options.program.isEmpty() ? main.replaceAll(".*[/\\\\]", "") : options.program;
    try {
      // A start waits for the first report, and getLocalHost may wait for a name server.
      Path linux = Path.of("/proc/sys/kernel/hostname");
      boolean isLinux = Files.isReadable(linux);
      String host = isLinux ? Files.readString(linux) : InetAddress.getLocalHost().getHostName();
      return program + "@" + host.strip();
    } catch (IOException hostHasNoName) {
      return program;
    }
  }

  /** Counts characters. The member then cuts the text to the limit in bytes. */
  private static String cut(String text, Limit limit) {
    int room = limit.getNumber();
    return text.length() <= room ? text : text.substring(0, room - 3) + "...";
  }
}
