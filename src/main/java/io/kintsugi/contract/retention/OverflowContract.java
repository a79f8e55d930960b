package io.kintsugi.contract.retention;

import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs that relieve a storage class which has passed its level. All sizes include parity.
public final class OverflowContract {
  /// Fails with UNAVAILABLE while objects are being counted.
  public static final RpcMethod<MeasureOutflow, Outflow> MEASURE_OUTFLOW =
      new RpcMethod<>(
          "catalog.call.measure-outflow.v1", MeasureOutflow.class, Outflow.class, 60_000);

  /// Assigns one page of the data that has been in a class longest to its overflow class.
  public static final RpcMethod<AssignOldest, OverflowPage> ASSIGN_OLDEST =
      new RpcMethod<>("catalog.call.assign-oldest.v1", AssignOldest.class, OverflowPage.class);

  public record MeasureOutflow(String storageClass, List<String> originIds) {
    public MeasureOutflow {
      originIds = List.copyOf(originIds);
    }
  }

  /// The space that a class will get back without further action.
  public record Outflow(long waitingBytes, long garbageBytes) {}

  /// The last segment that a page has examined.
  public record OverflowCursor(Instant created, String writeId) {}

  /// Asks for data of at least `bytes`, and stops at the first object that reaches them.
  ///
  /// @param epoch the epoch of the [RetentionContract#LEASE]
  public record AssignOldest(
      String storageClass, long bytes, @Nullable OverflowCursor after, long epoch) {}

  /// The result of [AssignOldest].
  ///
  /// @param next null if the class holds nothing more, or has no overflow
  public record OverflowPage(int count, long bytes, @Nullable OverflowCursor next) {}

  private OverflowContract() {}
}
