package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;

/// One result of the check of an origin's server.
///
/// @param text what was found and, unless it is fine, what to do
public record OriginFinding(Status status, String text) {
  public enum Status implements LabeledEnum {
    OK,
    /// Worth knowing, but raises no alert.
    WARNING,
    /// The server did not reveal something that could be a problem.
    UNKNOWN,
    PROBLEM
  }

  public static OriginFinding ok(String text) {
    return new OriginFinding(Status.OK, text);
  }

  public static OriginFinding warning(String text) {
    return new OriginFinding(Status.WARNING, text);
  }

  public static OriginFinding unknown(String text) {
    return new OriginFinding(Status.UNKNOWN, text);
  }

  public static OriginFinding problem(String text) {
    return new OriginFinding(Status.PROBLEM, text);
  }

  public boolean raisesAlert() {
    return status == Status.UNKNOWN || status == Status.PROBLEM;
  }
}
