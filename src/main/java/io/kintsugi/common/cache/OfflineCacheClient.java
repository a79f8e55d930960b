package io.kintsugi.common.cache;

import io.kintsugi.contract.object.CacheContract;
import io.kintsugi.contract.object.CacheContract.AdmissionDecision;
import io.kintsugi.contract.object.CacheContract.CheckAdmission;
import io.kintsugi.contract.object.CacheContract.CopyOpened;
import io.kintsugi.contract.object.CacheContract.ReadCopy;
import io.kintsugi.contract.object.CacheContract.StoreCopy;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTicket;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Fills the offline cache from complete client reads, and reads from it when the origins fail.
public final class OfflineCacheClient {
  public static final Future<Optional<CacheWriteTee>> NO_TEE =
      Future.succeededFuture(Optional.empty());

  private static final Logger LOG = LoggerFactory.getLogger(OfflineCacheClient.class);

  private static final Duration FAILURE_BACKOFF = Duration.ofSeconds(10);

  private final RuntimeEnvironment env;
  private boolean disabled;
  private boolean remoteOnly;
  private Instant retryAt = Instant.EPOCH;

  public OfflineCacheClient(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns whether the cache is known to take no content from such an origin at present.
  public boolean declines(boolean remote) {
    return disabled || (remoteOnly && !remote) || env.monotonicNow().isBefore(retryAt);
  }

  /// Starts caching a read, or returns empty if the cache declines or is unavailable.
  ///
  /// @param id 32 hex digits that identify immutable content
  /// @param remote whether any of the content is on a remote origin
  public Future<Optional<CacheWriteTee>> openTee(
      String id, long sizeBytes, BooleanSupplier remote) {
    // A cache that declines remote content declines all.
    if (declines(/* remote= */ true)) {
      return NO_TEE;
    }
    boolean isRemote = remote.getAsBoolean();
    if (declines(isRemote)) {
      return NO_TEE;
    }
    return env.bus()
        .request(CacheContract.CHECK_ADMISSION, new CheckAdmission(id, sizeBytes, isRemote))
        .map(admission -> {
          disabled = admission.decision() == AdmissionDecision.DISABLED;
          remoteOnly = remoteOnly || admission.decision() == AdmissionDecision.NOT_REMOTE;
          return admission.decision() == AdmissionDecision.ADMITTED
              ? Optional.of(startStore(id, sizeBytes))
              : Optional.<CacheWriteTee>empty();
        })
        .recover(_ -> {
          retryAt = env.monotonicNow().plus(FAILURE_BACKOFF);
          return NO_TEE;
        });
  }

  private CacheWriteTee startStore(String id, long sizeBytes) {
    return new CacheWriteTee(
        env,
        sink ->
            env.bus()
                .requestWithBody(
                    sink, CacheContract.STORE_COPY, new StoreCopy(id, sizeBytes, sink.offer()))
                .onFailure(cause ->
                    LOG.debug("Content not cached id={} error={}", id, cause.getMessage())));
  }

  /// Returns whether a read that failed this way may be served from the cache.
  public static boolean allowsFallback(KintsugiException failure) {
    return switch (failure.code()) {
      case UNAVAILABLE, TIMEOUT, CORRUPT -> true;
      default -> false;
    };
  }

  public Future<CopyOpened> read(
      String id, long offset, long lengthBytes, StreamTicket destination) {
    return env.bus()
        .request(CacheContract.READ_COPY, new ReadCopy(id, offset, lengthBytes, destination));
  }
}
