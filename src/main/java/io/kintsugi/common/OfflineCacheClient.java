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

/// Copies of whole contents for the time when their origins cannot be read: made of what a client
/// reads anyhow, and given out only when nothing better can be had.
public final class OfflineCacheClient {
  /// Where no copy is wanted.
  public static final Future<Optional<CacheWriteTee>> NO_TEE =
      Future.succeededFuture(Optional.empty());

  private static final Logger LOG = LoggerFactory.getLogger(OfflineCacheClient.class);

  /// A cache that did not answer is left alone for so long.
  private static final Duration PAUSE = Duration.ofSeconds(10);

  private final RuntimeEnvironment env;
  private boolean off;
  private boolean remoteOnly;
  private Instant askFrom = Instant.EPOCH;

  public OfflineCacheClient(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Nothing where no copy is wanted.
  ///
  /// @param id 32 hex digits, which never stand for other bytes
  /// @param remote whether some of it lies on an origin that is not local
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
                .onFailure(cause -> LOG.debug("copy={} not kept: {}", id, cause.getMessage())));
  }

  /// Whether a copy may stand in for what failed so.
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
