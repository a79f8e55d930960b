package io.kintsugi.common;

import io.kintsugi.contract.CacheContract;
import io.kintsugi.contract.CacheContract.CopyOpened;
import io.kintsugi.contract.CacheContract.ReadCopy;
import io.kintsugi.contract.CacheContract.StoreCopy;
import io.kintsugi.contract.CacheContract.WantCopy;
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

  private static final Duration PAUSE = Duration.ofSeconds(10);

  private final RuntimeEnvironment env;
  private boolean off;
  private boolean remoteOnly;
  private Instant askFrom = Instant.EPOCH;

  public OfflineCacheClient(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Starts caching a read, or returns empty if the cache declines or is unavailable.
  ///
  /// @param id 32 hex digits that identify immutable content
  /// @param remote whether any of the content is on a remote origin
  public Future<Optional<CacheWriteTee>> tee(String id, long sizeBytes, BooleanSupplier remote) {
    if (off || env.clock().instant().isBefore(askFrom)) {
      return NO_TEE;
    }
    boolean isRemote = remote.getAsBoolean();
    if (remoteOnly && !isRemote) {
      return NO_TEE;
    }
    return env.bus()
        .request(CacheContract.WANT_COPY, new WantCopy(id, sizeBytes, isRemote))
        .map(verdict -> {
          off = verdict.reason().equals("off");
          remoteOnly = remoteOnly || verdict.reason().equals("local");
          return verdict.wanted()
              ? Optional.of(begin(id, sizeBytes))
              : Optional.<CacheWriteTee>empty();
        })
        .recover(_ -> {
          askFrom = env.clock().instant().plus(PAUSE);
          return NO_TEE;
        });
  }

  private CacheWriteTee begin(String id, long sizeBytes) {
    return new CacheWriteTee(
        env,
        sink ->
            env.bus()
                .requestWithBody(
                    sink, CacheContract.STORE_COPY, new StoreCopy(id, sizeBytes, sink.offer()))
                .onFailure(cause -> LOG.debug("Content not cached id={} error={}", id, cause.getMessage())));
  }

  /// Returns whether a read that failed this way may be served from the cache.
  public static boolean mayReplace(KintsugiException failure) {
    return switch (failure.code()) {
      case UNAVAILABLE, TIMEOUT, CORRUPT -> true;
      default -> false;
    };
  }

  public Future<CopyOpened> read(String id, long offset, long lengthBytes, StreamTicket into) {
    return env.bus().request(CacheContract.READ_COPY, new ReadCopy(id, offset, lengthBytes, into));
  }
}
