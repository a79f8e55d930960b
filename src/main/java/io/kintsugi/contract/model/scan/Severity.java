package io.kintsugi.contract.model.scan;

/// The severity of an issue by remaining redundancy: critical with no spare shard, high with one
/// and medium with more. Orphans are low.
public enum Severity {
  LOW("Low"),
  MEDIUM("Medium"),
  HIGH("High"),
  CRITICAL("Critical");

  private final String label;

  Severity(String label) {
    this.label = label;
  }

  public String label() {
    return label;
  }

  /// Returns the severity for a segment that can survive `spare` more shard losses. A negative
  /// value means that it cannot currently be reconstructed.
  public static Severity ofSpare(int spare) {
    if (spare <= 0) {
      return CRITICAL;
    }
    return spare == 1 ? HIGH : MEDIUM;
  }
}
