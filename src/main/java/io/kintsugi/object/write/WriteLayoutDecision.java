package io.kintsugi.object.write;

import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.Pure;
import io.kintsugi.format.ErasureGeometry;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// With which layout a segment is written when so many origins can be written now.
@Pure
public sealed interface WriteLayoutDecision {
  /// The most copies that a segment can have.
  int COPIES_MAX = 1 + ErasureGeometry.MAX_M;

  /// It is written.
  ///
  /// @param needed so many shards must be flushed before it is acknowledged
  record Write(ErasureLayout layout, int needed) implements WriteLayoutDecision {}

  record Refuse(String reason) implements WriteLayoutDecision {}

  /// What a refusal is called: it is the room that is short if all would be well with it.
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

  /// Parity is never given up for data: a segment may be wider cut later, but a loss cannot be
  /// undone.
  static WriteLayoutDecision decide(ErasureLayout wanted, String onShortage, int writable) {
    if (writable >= wanted.shards()) {
      return new Write(wanted, WriteQuorum.needed(wanted));
    }
    if (onShortage.equals("refuse")) {
      return new Refuse(
          "the bucket wants %s, and %d origins can be written now".formatted(wanted, writable));
    }
    int k = Math.min(wanted.k(), writable - wanted.m());
    if (k < 1) {
      return new Refuse(
          "%d parity shards need more than the %d origins that can be written now"
              .formatted(wanted.m(), writable));
    }
    var layout = new ErasureLayout(k, wanted.m());
    return new Write(layout, WriteQuorum.needed(layout));
  }

  /// A copy on every origin, whatever the layout says.
  ///
  /// @param acks so many of them must be flushed
  static WriteLayoutDecision copies(int writable, int acks) {
    if (acks > COPIES_MAX) {
      return new Refuse(
          ("%d copies must be flushed (replication_factor, min_healthy_backends), and no object has"
                  + " more than %d")
              .formatted(acks, COPIES_MAX));
    }
    int copies = Math.min(writable, COPIES_MAX);
    return copies == 0 || copies < acks
        ? new Refuse(
            ("%d copies must be flushed (replication_factor, min_healthy_backends), and %d can be"
                    + " written now")
                .formatted(acks, copies))
        : new Write(new ErasureLayout(1, copies - 1), acks);
  }
}
