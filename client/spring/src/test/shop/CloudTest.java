// SPDX-License-Identifier: Apache-2.0

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.datum.shaded.client.applicationspb.ReportRequest;
import java.util.Map;
import java.util.concurrent.Semaphore;
import kinds.Kinds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.cloud.context.environment.EnvironmentManager;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.util.StringUtils;

/** The starter beside Spring Cloud's own refresh, and with its scoped beans. */
@Tag("cloud")
class CloudTest extends KindsRig {
  @Test
  void refusalOutlastsRefresh() throws Exception {
    final Map<String, String> good = freshState(KindsFiles.FULL);
    member.write(KindsFiles.FIRST.keys());
    startKinds("");
    state();
    assertAccepted(member.apply(KindsFiles.FULL.keys()));
    final Map<String, String> before = state();
    assertRefused("the words are bad", member.apply(KindsFiles.REFUSED.keys()));

    application.getBean(ContextRefresher.class).refresh();
    // This refresh may bring what has waited for a restart. It gives a random id another value,
    // runs no runner, and starts a second thread.
    String spoilt = "(effects|prepared|filled|polled|added|noted|pushed).*";
    state()
        .forEach(
            (part, got) ->
                assertTrue(
                    got.equals(before.get(part))
                        || got.equals(good.get(part))
                        || part.matches(spoilt),
                    part + " is " + got + ", not " + before.get(part) + " or " + good.get(part)));
  }

  @Test
  void jobRunsOnlyWithAcceptedValuesAndEndlessCallHoldsUpNobody() throws Exception {
    member.write(KindsFiles.FIRST.keys());
    startKinds("");
    await("the job of the start", () -> count("bills none") == 1);
    assertRefused("the number is zero", change("billing.text=refused\nscoped.number=0"));
    assertAccepted(change("other=1"));
    await("the job after the refusal", () -> count("bills none") == 2);
    assertHas(assertAccepted(change("never.text=a")).getNeedsRestart(), "never.text");

    Semaphore begun = new Semaphore(0);
    Semaphore end = new Semaphore(0);
    new Thread(() -> application.getBean(Kinds.Worker.class).work(begun, end)).start();
    begun.acquire();
    try {
      assertRefused("no work", change("worker.text=bad"));
      ReportRequest report = assertAccepted(change("billing.text=new\nworker.text=new"));
      assertHas(report.getNeedsRestart(), "worker.text");
      await("the job after the change", () -> count("bills new") == 1);
      assertEquals(3, count("bills "));
      assertEquals("new", state().get("worker"));
    } finally {
      end.release();
    }

    application.getBean(EnvironmentManager.class).setProperty("late.text", "own");
    ReportRequest report = assertAccepted(change("billing.text=new\nworker.text=new\nother=2"));
    assertHas(report.getNeedsRestart(), "late.text");
  }

  private ReportRequest change(String lines) {
    return member.apply(KindsFiles.FIRST.with("last", lines).keys());
  }

  private int count(String text) {
    return StringUtils.countOccurrencesOf(output(), text);
  }
}
