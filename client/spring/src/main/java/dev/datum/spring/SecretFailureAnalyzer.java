// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;

/** Replaces Spring's report of a failed start if that report would quote an opened secret. */
@Order(Ordered.HIGHEST_PRECEDENCE)
record SecretFailureAnalyzer(Environment environment) implements FailureAnalyzer {
  @Override
  public FailureAnalysis analyze(Throwable failure) {
    Imports imports = Imports.attachTo((ConfigurableEnvironment) environment);
    SealedProperties secrets = imports == null ? null : imports.reads.live().secrets;
    if (secrets == null
        || Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
            .map(Throwable::toString)
            .allMatch(text -> secrets.mask(text).equals(text))) {
      return null;
    }
    String reason = Refusal.of("the start", new RuntimeException(failure)).reason(secrets::mask);
    return new FailureAnalysis(reason, "The stack trace is left out, as it quotes a secret.", null);
  }
}
