package io.kintsugi.e2e.support;

/// One client request on one key, as recorded for the [LinearizabilityChecker]. Every PUT writes a
/// value of its own, a positive number.
///
/// @param expected the value that a conditional PUT requires, or [#ANY]
/// @param value the value that was written or read; [#ABSENT] for a DELETE
record KeyOperation(
    String node,
    Kind kind,
    long expected,
    long value,
    Outcome outcome,
    long startNanos,
    long endNanos) {
  static final long ABSENT = 0;
  static final long ANY = -1;

  enum Kind {
    GET,
    PUT,
    DELETE
  }

  enum Outcome {
    SUCCEEDED,
    /// The precondition was not met.
    REJECTED,
    /// The request failed. It may take effect at any time after its start, or never.
    UNKNOWN
  }

  KeyOperation withValue(long other) {
    return new KeyOperation(node, kind, expected, other, outcome, startNanos, endNanos);
  }
}
