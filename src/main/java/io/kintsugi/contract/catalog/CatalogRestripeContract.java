package io.kintsugi.contract.catalog;

import io.kintsugi.contract.catalog.CatalogOutageContract.Spot;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Segments that were written narrower than their bucket wants, because origins were away or had
/// not come yet, and are written anew once there are enough of them.
public final class CatalogRestripeContract {
  public static final RpcMethod<OpenRelays, RelaysOpened> OPEN_RELAYS =
      new RpcMethod<>("catalog.call.open-relays.v1", OpenRelays.class, RelaysOpened.class, 60_000);
  public static final RpcMethod<SwapSegment, SegmentSwapped> SWAP_SEGMENT =
      new RpcMethod<>("catalog.call.swap-segment.v1", SwapSegment.class, SegmentSwapped.class);

  /// Opens a heal row, cause `relay`, for each live segment of a page that has fewer data shards
  /// than its bucket wants and could have them now, or that is to have a copy on every origin and
  /// has none in a failure domain that can be written. Pages go by write id.
  ///
  /// @param domains how many failure domains can be written now
  /// @param max segments to look at, 1 to 10000
  /// @param spots origins that are here; null: copies are not looked for
  public record OpenRelays(
      int domains, @Nullable String after, int max, @Nullable List<Spot> spots) {
    public OpenRelays {
      spots = spots == null ? null : List.copyOf(spots);
    }

    /// Where only layouts are looked at.
    public OpenRelays(int domains, @Nullable String after, int max) {
      this(domains, after, max, null);
    }
  }

  /// What a page came to.
  ///
  /// @param nextAfter null if this was the last page
  public record RelaysOpened(long opened, @Nullable String nextAfter) {}

  /// Puts a segment with the same bytes in the place of one that is still alive, which dies. The
  /// claim is that on the old one's row. Idempotent by the new write id.
  ///
  /// @param sessionId that the new segment was written under
  /// @param segment where it stands in its object is taken from the old one
  public record SwapSegment(
      String sessionId, long taskId, int attempt, String oldWriteId, Segment segment) {}

  /// What came of it.
  ///
  /// @param swapped false if the old one had died: the new one is garbage
  public record SegmentSwapped(boolean swapped) {}

  private CatalogRestripeContract() {}
}
