// SPDX-License-Identifier: Apache-2.0

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.datum.shaded.client.applicationspb.ReportRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * After each change, the application must be as a fresh start on plain files, or name the settings
 * that need a restart. It must refuse exactly the files on which a start fails.
 */
class FreshStartsTest extends KindsRig {
  /** `fresh` is null if the files do not start. The report must name `restarts`. */
  private record Step(KindsFiles files, Map<String, String> fresh, String... restarts) {}

  // Only these settings may wait for a restart. The first word is their part of the state.
  private static final Set<String> READ_ONCE =
      Set.of(
          """
          record.number copied.text value.port value.prot value.host condition.on early.text
          opened.text mixed.text far.text kept.number condition.text spel.text carried.text cron.at
          pool.max itself.text ready.text loud.text printed.text task.text delay.ms feature.on
          feature.key closed.text optional.text prepared.text job.cron filled.text polled.text
          added.paths child.text wrapped.number product.text handed.text lent.text provided.text
          constant.entries.a triggered.text noted.text pushed.text assigned.text
          """
              .split("\\s+"));

  private final List<Step> steps = new ArrayList<>();
  // The last files that have started.
  private KindsFiles present = KindsFiles.FIRST;

  @Test
  void eachChangeEndsAsFreshStartOrNamesRestart() throws IOException {
    planRandomChanges(new Random(Long.getLong("seed", 0)), Integer.getInteger("rounds", 1));
    planChangesOfAll();
    planLogLevels();
    planSingleCases();

    KindsFiles accepted = KindsFiles.FIRST;
    member.write(accepted.keys());
    startKinds("");
    for (Step step : steps) {
      Map<String, String> before = state();
      ReportRequest report = member.apply(step.files.keys());
      String story = "after " + step.files.keys() + "\n" + report;
      assertEquals(step.fresh == null, report.getRefusedRevision() > 0, story);
      if (step.fresh == null) {
        assertEquals(before, state(), story);
        assertAccepted(member.apply(accepted.keys()));
        assertEquals(before, state(), story);
      } else {
        accepted = step.files;
        assertHas(report.getNeedsRestart(), step.restarts);
        assertEquals(expected(before, step.fresh, report, story), state(), story);
      }
    }
    assertFalse(output().contains("flushed elsewhere"), "a bean has ended after its pool");
  }

  private static Map<String, String> expected(
      Map<String, String> before, Map<String, String> fresh, ReportRequest report, String story) {
    Map<String, String> want = new TreeMap<>(fresh);
    for (String setting : report.getNeedsRestart().split(", ")) {
      if (setting.isEmpty()) {
        continue;
      }
      assertTrue(READ_ONCE.contains(setting), setting + " needs a restart " + story);
      // A shared default gets each accepted entry, and loses none.
      String part = setting.split("\\.")[0];
      want.compute(part, (name, value) -> name.equals("constant") ? "{a=1}" : before.get(name));
    }
    return want;
  }

  /** All fresh starts come first, because they would change the log levels of the application. */
  private void plan(KindsFiles files, String... restarts) throws IOException {
    Step step = new Step(files, freshState(files), restarts);
    steps.add(step);
    present = step.fresh == null ? present : files;
  }

  /** Each round changes each setting, four at a time. */
  private void planRandomChanges(Random random, int rounds) throws IOException {
    List<String> settings = new ArrayList<>(KindsFiles.CHOICES.keySet());
    for (int round = 0; round < rounds; round++) {
      Collections.shuffle(settings, random);
      for (int from = 0; from < settings.size(); from += 4) {
        KindsFiles next = present;
        for (String setting : settings.subList(from, Math.min(from + 4, settings.size()))) {
          List<String> choices = KindsFiles.CHOICES.get(setting);
          String lines = choices.get(random.nextInt(choices.size()));
          next = random.nextBoolean() ? next.with(setting, lines) : next.withCommon(setting, lines);
        }
        plan(next);
      }
    }
  }

  private void planChangesOfAll() throws IOException {
    plan(present.with("static", "static.folder=refused\nstatic.limit=0"));
    plan(present.with("scoped", "scoped.number=0"));
    plan(present.with("effects", "effects.zone=north\neffects.rate=0"));
    // A random change may be refused as a whole. These two are good.
    plan(present.withAll("", 1), "triggered.text");
    assertNotNull(steps.get(steps.size() - 1).fresh, "the second choices do not start");
    plan(present.withAll("rules", 2));
    // Nothing takes an entry out of a shared default.
    plan(present.without("defaults"), "constant.entries.a");
  }

  private void planLogLevels() throws IOException {
    // The later line wins.
    plan(present.with("group", "logging.level.org.hibernate.SQL=debug\nlogging.level.sql=warn"));
    plan(present.with("group", "logging.level.sql=warn\nlogging.level.org.hibernate.SQL=debug"));
    // A bad level stops a start only while it is in force.
    String level = "logging.level";
    KindsFiles bad = present.without(level).withCommon(level, "logging.level.Till=loud");
    plan(bad.with(level, "logging.level.till=error"));
    plan(bad);
    // The first line sorts this document to the end of its file.
    String inactive = "zz=1\n#---\nspring.config.activate.on-profile=dev\nlogging.level.till=loud";
    plan(bad.withCommon(level, inactive));
    plan(present.without(level));
  }

  private void planSingleCases() throws IOException {
    // Only a later instance of the bean reads this placeholder.
    plan(present.with("scoped", "scoped.number=${indirect}\nindirect=7"));
    plan(present.with("scoped", "scoped.number=${indirect}\nindirect=8"));
    plan(present.with("condition", "condition.on=false"));
    plan(present.with("rules.keys", "rules.keys.refused=1").with("rules.range", "rules.min=x"));
    plan(
        present
            .withCommon("plain.codes", "plain.codes[0]=b\nplain.codes[1]=c")
            .with("plain.codes", "plain.codes[0]=a"));
    plan(present.without("feature"));
    plan(present.withCommon("feature", "feature.on=true"));
    plan(present.withCommon("feature", KindsFiles.FEATURE_ON));
    for (String bad :
        List.of(
            "cron.at=0 3 * * *",
            "delay.ms=60 sec",
            "cached.txet=a",
            "spring.main.banner-mode=none",
            "job.cron=0 3 * * *",
            "key={cipher}cut",
            "wired.max-port=8o")) {
      plan(present.with("cron", "").with("delay", "").with("job", "").with("last", bad));
    }
    plan(present.without("value.port"));
  }
}
