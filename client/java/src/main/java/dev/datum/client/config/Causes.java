// SPDX-License-Identifier: Apache-2.0

package dev.datum.client.config;

import java.util.HashSet;
import java.util.Set;

/** The causes of failure that the application has been told of. */
final class Causes {
  private static final int CAUSES_MAX = 100;
  private static final int DEPTH_MAX = 10;

  private final Set<String> told = new HashSet<>();

  /** The messages of the error and of its causes. gRPC's own is often only "io exception". */
  static String textOf(Throwable error) {
    StringBuilder text = new StringBuilder();
    Throwable cause = error;
    for (int depth = 0; cause != null && depth < DEPTH_MAX; depth++, cause = cause.getCause()) {
      if (text.indexOf(messageOf(cause)) < 0) {
        text.append(depth == 0 ? "" : ": ").append(messageOf(cause));
      }
    }
    return text.toString();
  }

  static String messageOf(Throwable error) {
    String message = error.getMessage();
    return message == null || message.isEmpty() ? error.toString() : message;
  }

  synchronized boolean isNew(String endpoint, String text) {
    if (told.size() == CAUSES_MAX) {
      clear();
    }
    // Ports and times differ with each attempt.
    return told.add(endpoint + text.replaceAll("[\\d.]+", ""));
  }

  synchronized void clear() {
    told.clear();
  }
}
