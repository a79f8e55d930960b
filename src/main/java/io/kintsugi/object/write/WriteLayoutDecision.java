package io.kintsugi.object.write;

import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.Pure;
import io.kintsugi.format.ErasureGeometry;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Chooses the layout and write quorum of a segment for the number of writable origins.
@Pure
public sealed interface WriteLayoutDecision {
  int COPIES_MAX = 1 + ErasureGeometry.MAX_M;

  /// Proceed with this layout.
  ///
  /// @param quorum the number of shards that must be durable before the commit
  record Write(ErasureLayout layout, int needed) implements WriteLayoutDecision {}

  record Refuse(String reason) implements WriteLayoutDecision {}

  /// Returns `STORAGE_ERROR` if the write was refused only because origins are full, otherwise
  /// `UNAVAILABLE`.
  static FailureCode code(ErasureLayout wanted, String onShortage, Placement placement) {
    int full = Objects.requireNonNullElse(placement.full(), 0);
    return decide(wanted, onShortage, placement.origins().size() + full, placement.acks())
            instanceof Write
        ? FailureCode.STORAGE_ERROR
        : FailureCode.UNAVAILABLE;
  }

  static WriteLayoutDecision decide(ErasureLayout wanted, String onShortage, Placement placement) {
    return decide(wanted, onShortage, placement.origins().size(), placement.acks());
  }

  private static WriteLayoutDecision decide(
      ErasureLayout wanted, String onShortage, int writable, @Nullable Integer acks) {
    return acks == null ? decide(wanted, onShortage, writable) : copies(writable, acks);
  }

  /// Reduces data shards but never parity: a narrow segment can be restriped later, but lost data
  /// cannot be restored.
  static WriteLayoutDecision decide(ErasureLayout wanted, String onShortage, int writable) {
    if (writable >= wanted.shards()) {
      return new Write(wanted, WriteQuorum.needed(wanted));
    }
    if (onShortage.equals("refuse")) {
      return new Refuse(
          "The bucket requires layout %s, but only %d origins are writable".formatted(wanted, writable));
    }
    int k = Math.min(wanted.k(), writable - wanted.m());
    if (k < 1) {
      return new Refuse(
          "Cannot store data and %d parity shards: only %d origins are writable"
              .formatted(wanted.m(), writable));
    }
    var layout = new ErasureLayout(k, wanted.m());
    return new Write(layout, WriteQuorum.needed(layout));
  }

  /// Places a replica on every writable origin, of which `acks` must be durable.
  static WriteLayoutDecision copies(int writable, int acks) {
    if (acks > COPIES_MAX) {
      return new Refuse(
          ("%d durable replicas are required (replication_factor, min_healthy_backends), but the maximum is %d")
              .formatted(acks, COPIES_MAX));
    }
    int copies = Math.min(writable, COPIES_MAX);
    return copies == 0 || copies < acks
        ? new Refuse(
            ("%d durable replicas are required (replication_factor, min_healthy_backends), but only %d origins are writable")
                .formatted(acks, copies))
        : new Write(new ErasureLayout(1, copies - 1), acks);
  }
}
