// SPDX-License-Identifier: Apache-2.0

package shop;

import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;
import kinds.Kinds;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;

/** Runs Kinds, the application with all usual ways to use a property. */
abstract class KindsRig extends Rig {
  private static final String FLAGS =
      "--spring.profiles.active=prod --spring.config.name=none --outer=unspeakable"
          + " --spring.config.import=datum:/kinds/,optional:datum:/none/"
          + " --spring.cloud.refresh.never-refreshable=never";

  void startKinds(String flags) {
    stop();
    Kinds.Statics.reset();
    start(FLAGS + flags, Kinds.class);
    member.verdict();
  }

  Map<String, String> state() {
    return stateOf(application);
  }

  /**
   * Returns the state after a start on plain files, or null if that start fails. Kinds has static
   * fields, so no other instance may run.
   */
  Map<String, String> freshState(KindsFiles files) throws IOException {
    Kinds.Statics.reset();
    String[] flags = {
      "--spring.profiles.active=prod",
      "--spring.config.location=" + folder(files.keys()),
      "--logging.level.org.springframework=off"
    };
    try (ConfigurableApplicationContext fresh = run(new Class<?>[] {Kinds.class}, flags)) {
      return stateOf(fresh);
    } catch (RuntimeException doesNotStart) {
      return null;
    } finally {
      output.reset();
    }
  }

  private static Map<String, String> stateOf(ApplicationContext context) {
    Map<String, String> state = new TreeMap<>();
    for (String part : Kinds.stateOf(context).split("\\|")) {
      String[] nameAndValue = part.split("=", 2);
      state.put(nameAndValue[0], nameAndValue[1]);
    }
    return state;
  }
}
