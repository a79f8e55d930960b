package io.kintsugi.contract.analytics;

import io.kintsugi.contract.model.LabeledEnum;

/// Reduces the samples of a series within a time window to one value.
public enum Aggregation implements LabeledEnum {
  /// The current value; takes no window.
  LAST,
  AVG,
  MIN,
  MAX,
  /// The growth of a counter. A decrease counts as a reset to zero.
  INCREASE,
  /// The increase per second.
  RATE
}
