package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.risk.Risk;
import org.jspecify.annotations.Nullable;

/// One result of the check of an origin's server.
///
/// @param text what was found and, unless it is fine, what to do
/// @param risk what an operator must accept to add the origin all the same, or null
public record OriginFinding(Status status, String text, @Nullable Risk risk) {
  public enum Status implements LabeledEnum {
    OK,
    /// Worth knowing, but raises no alert.
    WARNING,
    /// The server did not reveal something that could be a problem.
    UNKNOWN,
    PROBLEM
  }

  public static OriginFinding ok(String text) {
    return new OriginFinding(Status.OK, text, null);
  }

  public static OriginFinding warning(String text) {
    return new OriginFinding(Status.WARNING, text, null);
  }

  public static OriginFinding unknown(String text) {
    return new OriginFinding(Status.UNKNOWN, text, null);
  }

  public static OriginFinding problem(String text) {
    return new OriginFinding(Status.PROBLEM, text, null);
  }

  public OriginFinding withRisk(Risk newRisk) {
    return new OriginFinding(status, text, newRisk);
  }

  public boolean raisesAlert() {
    return status == Status.UNKNOWN || status == Status.PROBLEM;
  }
}
