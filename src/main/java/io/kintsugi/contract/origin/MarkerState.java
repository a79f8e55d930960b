package io.kintsugi.contract.origin;

import com.fasterxml.jackson.annotation.JsonCreator;
import io.kintsugi.contract.model.LabeledEnum;

/// The result of an origin's ownership check. Only an origin in state [#OURS] may be used.
public enum MarkerState implements LabeledEnum {
  OURS,
  /// Initialization is in progress.
  NEW,
  /// The expected marker is missing. An operator must replace the origin.
  BLANK,
  /// The root belongs to another origin or cluster, or contains unknown data.
  FOREIGN,
  /// Ownership cannot be determined at the moment.
  UNREADABLE,
  /// The cluster key does not verify the marker.
  KEY_MISMATCH,
  /// The marker has an older or newer store format.
  OTHER_FORMAT;

  /// Maps a label that only a newer node knows to [#UNREADABLE].
  @JsonCreator
  public static MarkerState fromLabel(String label) {
    return LabeledEnum.find(MarkerState.class, label).orElse(UNREADABLE);
  }

  @Override
  public String toString() {
    return label();
  }
}
