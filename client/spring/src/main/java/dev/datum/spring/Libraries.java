// SPDX-License-Identifier: Apache-2.0

package dev.datum.spring;

import dev.datum.spring.Code.Use;
import dev.datum.spring.Effects.Effect;
import dev.datum.spring.Effects.Kind;
import dev.datum.spring.Effects.Place;
import dev.datum.spring.Effects.Summary;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.asm.Opcodes;

/**
 * Judges a method of a library or an interface by its signature. A method without a result must
 * have an effect, so it counts as a change unless it is known to check, wait or send.
 */
final class Libraries {
  private static final Pattern CONSTANTS =
      Pattern.compile("Ljava/(lang/(String|Class|Integer|Long|Double|Boolean)|(time|math)/.*);");
  // Their state belongs to one request, or is output.
  private static final Pattern PASSING =
      Pattern.compile(
          ".*(ContextHolder|MDC|Assert|Preconditions|Validate|Intrinsics|Lock|Latch|Stream|Writer"
              + "|Servlet(Request|Response)|Session|Operations|Repository|Dao|EntityManager)");
  private static final Pattern KEEPS_NOTHING =
      Pattern.compile(
          "<init>|(trace|debug|info|warn|error|log|print|check|validate|verify|assert|require"
              + "|forEach|ifPresent|sleep|wait|await|notify|join|interrupt|close|flush|next|run"
              + "|send|convertAndSend|publish|write|record|execute|doFilter"
              + "|query|insert|delete).*");
  private static final Pattern OVERWRITES = Pattern.compile("(set|lazySet|load|configure).*");
  private static final Pattern COUNTS = Pattern.compile("addAndGet|getAndAdd|.*crement.*");
  private static final Pattern ALTERS =
      Pattern.compile(
          "(put|add|append|remove|retain|replace|register|subscribe|offer|push|compute|merge"
              + "|complete\\(|compareAnd|getAnd|updateAnd|accumulate|set[A-Z(]"
              + "|get\\(.*(Function|Callable)).*");
  private static final Pattern COPIES = Pattern.compile("collect|clone|to[A-Z].*|copyOf.*|parse");
  private static final Pattern LOOKS_UP =
      Pattern.compile("(get\\w*|asMap)\\(\\).*|get(Bean|Cache|Logger|IfPresent)\\(.*");

  private Libraries() {}

  static boolean isConstant(String descriptor) {
    return CONSTANTS.matcher(descriptor).matches();
  }

  static Summary guess(Use call, int operands) {
    Summary summary = new Summary();
    if (isConstant(call.owner().descriptorString())
        || PASSING.matcher(call.owner().getName()).matches() && call.owner() != Stream.class) {
      return summary;
    }
    boolean isStatic = call.opcode() == Opcodes.INVOKESTATIC;
    boolean isTool = isStatic && isTool(call);
    Kind kind = kindOf(call);
    if (kind != null && (!isTool || operands > 0)) {
      int target = isTool ? targetOfTool(call) : isStatic ? Effects.STATIC : 0;
      boolean getsValue = !COUNTS.matcher(call.name()).matches();
      summary.effects().add(new Effect(target, null, kind, false, getsValue));
    }
    if (Code.isOfJava(call.owner()) && (!isStatic || isTool)) {
      if (operands > 0 && !COPIES.matcher(call.name()).matches()) {
        summary.returned().add(new Place(0, null, null));
      }
    } else if (LOOKS_UP.matcher(call.name() + call.descriptor()).matches()) {
      summary.returned().add(new Place(isStatic ? Effects.STATIC : 0, null, null));
    }
    return summary;
  }

  /** True for a static method that works on its arguments. */
  private static boolean isTool(Use call) {
    return Code.isOfJava(call.owner())
        ? !call.name().matches("setDefault.*|.*Propert(y|ies)|addProvider")
        : call.owner().getName().matches(".*(Utils?|Kt)");
  }

  private static int targetOfTool(Use call) {
    if (call.name().equals("arraycopy")) {
      return 2;
    }
    return Code.isOfSpring(call.owner()) && call.name().matches("copyProperties|setField") ? 1 : 0;
  }

  private static Kind kindOf(Use call) {
    String name = call.name();
    boolean changes =
        call.descriptor().endsWith(")V") && !KEEPS_NOTHING.matcher(name).matches()
            || ALTERS.matcher(name + call.descriptor()).matches();
    if (!changes) {
      return null;
    }
    if (name.equals("clear")) {
      return Kind.REPLACES;
    }
    return OVERWRITES.matcher(name).matches() ? Kind.SETS : Kind.ALTERS;
  }
}
