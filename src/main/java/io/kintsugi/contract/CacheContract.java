package io.kintsugi.contract;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;

/// Copies of objects on this node's own disk, for the time when no origin answers. They are never
/// the truth, and never served while enough of its origins are well: a version of an object does
/// not change, so a copy of it is right or damaged, and cannot be old.
public final class CacheContract {
  /// Whether a copy of this version should be offered.
  public static final RpcMethod<WantCopy, Wanted> WANT_COPY =
      new RpcMethod<>("cache.call.want-copy.v1", WantCopy.class, Wanted.class);

  /// Ask with [io.kintsugi.core.bus.MessageBus#askWhile]. A stream that is aborted leaves no copy.
  public static final RpcMethod<StoreCopy, EmptyResponse> STORE_COPY =
      new RpcMethod<>("cache.call.store-copy.v1", StoreCopy.class, EmptyResponse.class);

  /// Answers once the first bytes were verified; they follow on the ticket's stream. Fails with
  /// NOT_FOUND if there is no copy, and CORRUPT if it is damaged, in which case it is gone then.
  public static final RpcMethod<ReadCopy, CopyOpened> READ_COPY =
      new RpcMethod<>("cache.call.read-copy.v1", ReadCopy.class, CopyOpened.class);

  public static final RpcMethod<GetCache, CacheView> GET_CACHE =
      new RpcMethod<>("cache.call.get-cache.v1", GetCache.class, CacheView.class);

  /// A version that somebody is about to read whole.
  ///
  /// @param versionId 32 hex digits
  /// @param remote whether some of its shards lie on an origin that is not local
  public record WantCopy(String versionId, long sizeBytes, boolean remote) {}

  /// Whether, and why or why not.
  ///
  /// @param reason wanted, off, local, too-large, there, busy, disk-full; off and local hold for
  ///   the life of the node
  public record Wanted(boolean wanted, String reason) {}

  /// The whole of one version.
  public record StoreCopy(String versionId, long sizeBytes, StreamOffer body) {}

  public record ReadCopy(String versionId, long offset, long lengthBytes, StreamTicket into) {}

  /// A copy that is being given out.
  ///
  /// @param stored when it was made
  public record CopyOpened(Instant stored) {}

  public record GetCache() {}

  /// How the cache fares since the node began.
  ///
  /// @param mode off, remote or all
  public record CacheView(
      String mode,
      long limitBytes,
      long bytes,
      long copies,
      long hits,
      long misses,
      long stored,
      long evicted,
      long damaged) {}

  private CacheContract() {}
}
