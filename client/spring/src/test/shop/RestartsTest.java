// SPDX-License-Identifier: Apache-2.0

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static shop.KindsFiles.FULL;
import static shop.KindsFiles.REFUSED;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.core.NestedExceptionUtils;

/** How a start chooses between the keys and the cache file. */
class RestartsTest extends KindsRig {
  @Test
  void refusalOutlastsRestartsAndNoOtherFailureBringsOldValuesBack() throws Exception {
    final Map<String, String> good = freshState(FULL);
    KindsFiles later = FULL.with("value.host", "value.host=later").with("early", "early.text=late");
    final Map<String, String> newest = freshState(later);

    member.write(FULL.keys());
    startKinds(" --logging.level.dev.datum=debug");
    awaitCached(FULL.keys().get(KindsFiles.PROFILE_KEY));
    assertRefused("the words are bad ***", member.apply(REFUSED.keys()));
    assertFalse(
        output().lines().anyMatch(line -> line.matches(".*NettyClientHandler.* HEADERS.*")),
        "the debug log has the frames of the connection, which may hold secrets");
    crash();
    startKinds("");
    assertRefused("the words are bad", member.verdict());
    assertEquals(good, state());

    // A start that refuses other content too late makes the next one use the cache file.
    crash();
    member.write(REFUSED.with("last", "other=1").with("record", "record.number=x").keys());
    assertStartFails("the next start uses", "");
    startKinds("");
    assertEquals(good, state());
    // A harmless part of that content keeps no later change out of the cache file.
    KindsFiles mended = FULL.with("last", "other=1").with("value.host", "value.host=mended");
    assertAccepted(member.apply(mended.keys()));
    awaitCached(mended.keys().get(KindsFiles.PROFILE_KEY));

    crash();
    member.write(later.keys());
    assertStartFails("a fatal text", " --early.text=fatal");
    startKinds("");
    assertEquals(newest, state());
  }

  private void assertStartFails(String reason, String flags) {
    Exception failure = assertThrows(RuntimeException.class, () -> startKinds(flags));
    assertHas(NestedExceptionUtils.getMostSpecificCause(failure).getMessage(), reason);
  }
}
