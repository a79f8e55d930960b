package io.kintsugi.contract.metrics;

import io.kintsugi.contract.model.LabeledEnum;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The current metrics of one node, summarized in groups.
///
/// @param groups by name: system, storage, scst, tape, vtl, tasks and api
public record NodeSnapshot(String node, Instant takenAt, Map<String, MetricGroup> groups) {
  public NodeSnapshot {
    groups = Map.copyOf(groups);
  }

  public enum GroupState implements LabeledEnum {
    PRESENT,
    /// The host has no such hardware or software.
    ABSENT,
    /// The source could not be read.
    UNKNOWN
  }

  /// The values of one group. A value that is not known is omitted, never zero.
  ///
  /// @param error why the state is unknown
  public record MetricGroup(GroupState state, Map<String, Double> values, @Nullable String error) {
    public static final MetricGroup ABSENT = new MetricGroup(GroupState.ABSENT, Map.of(), null);

    public MetricGroup {
      values = Map.copyOf(values);
    }

    public static MetricGroup present(Map<String, Double> values) {
      return new MetricGroup(GroupState.PRESENT, values, null);
    }

    public static MetricGroup unknown(String error) {
      return new MetricGroup(GroupState.UNKNOWN, Map.of(), error);
    }
  }
}
