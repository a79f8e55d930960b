package io.kintsugi.contract.object;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;

/// The bus API of the offline cache, which keeps copies of objects on the node's local disk.
///
/// Copies are served only when the origins cannot serve the object. Versions are immutable, so a
/// copy can be corrupt but never stale.
public final class CacheContract {
  /// Returns whether the cache would accept a copy of this version.
  public static final RpcMethod<CheckAdmission, AdmissionResult> CHECK_ADMISSION =
      new RpcMethod<>("cache.call.check-admission.v1", CheckAdmission.class, AdmissionResult.class)
          .local();

  /// Stores a copy. Send it with `requestWithBody`. Fails with `CONFLICT` if the version is not
  /// admitted. An aborted stream leaves no copy.
  public static final RpcMethod<StoreCopy, EmptyResponse> STORE_COPY =
      new RpcMethod<>("cache.call.store-copy.v1", StoreCopy.class, EmptyResponse.class).local();

  /// Responds once the first block is verified, then streams the data. Fails with `NOT_FOUND` on a
  /// miss, `INVALID_RANGE`, `UNAVAILABLE` on an I/O error, or `CORRUPT`, which also deletes the
  /// copy.
  public static final RpcMethod<ReadCopy, CopyOpened> READ_COPY =
      new RpcMethod<>("cache.call.read-copy.v1", ReadCopy.class, CopyOpened.class).local();

  public static final RpcMethod<GetCache, CacheView> GET_CACHE =
      new RpcMethod<>("cache.call.get-cache.v1", GetCache.class, CacheView.class).local();

  /// A version that a client is about to read in full.
  ///
  /// @param versionId 32 hex digits
  /// @param remote whether any of its shards is on a remote origin
  public record CheckAdmission(String versionId, long sizeBytes, boolean remote) {}

  public record AdmissionResult(AdmissionDecision decision) {}

  /// Whether a version is admitted, or why not. `DISABLED` and `NOT_REMOTE` apply until a restart.
  public enum AdmissionDecision {
    ADMITTED,
    DISABLED,
    NOT_REMOTE,
    TOO_LARGE,
    ALREADY_CACHED,
    DISK_FULL,
    TOO_MANY_WRITES
  }

  public record StoreCopy(String versionId, long sizeBytes, StreamOffer body) {}

  public record ReadCopy(
      String versionId, long offset, long lengthBytes, StreamTicket destination) {}

  public record CopyOpened(Instant storedAt) {}

  public record GetCache() {}

  /// Cache usage, with counters since the node started.
  ///
  /// @param mode `off`, `remote` or `all`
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
