package io.kintsugi.storage.object.read;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.HoldData;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the data of one verticle's long reads from garbage collection, in case their objects are
/// overwritten or deleted meanwhile.
///
/// The grace period covers the start of a read, so a short one causes no request. One timer looks
/// at all reads, and tells the catalog of the changes. The holds expire unless they are renewed, so
/// a node that dies leaves none behind.
public final class ReadHoldKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(ReadHoldKeeper.class);

  /// A read is held after one to two of these, well within the five seconds of grace of a full
  /// pool.
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(500);

  private static final Duration RENEWAL_INTERVAL = HoldData.LIFETIME.dividedBy(10);

  /// Keeps a client that barely reads from occupying space for good.
  private static final Duration MAX_HOLD = Duration.ofHours(24);

  /// Has no `equals`, because two reads of one object may start at the same time.
  private static final class Read {
    final String ownerId;
    final long startNanos;

    Read(String ownerId, long startNanos) {
      this.ownerId = ownerId;
      this.startNanos = startNanos;
    }
  }

  private final RuntimeEnvironment env;
  private final String holder;
  private final Set<Read> reads = new HashSet<>();
  private Set<String> held = Set.of();
  private long renewalNanos;
  private boolean scheduled;

  public ReadHoldKeeper(RuntimeEnvironment env) {
    this.env = env;
    var id = new byte[16];
    env.random().nextBytes(id);
    holder = HexFormat.of().formatHex(id);
    renewalNanos = env.nanos();
  }

  /// Keeps the segments of the version `ownerId` until `read` completes, and returns `read`.
  public <T> Future<T> holdDuring(String ownerId, Future<T> read) {
    var entry = new Read(ownerId, env.nanos());
    reads.add(entry);
    read.onComplete(_ -> reads.remove(entry));
    schedule();
    return read;
  }

  private void schedule() {
    if (!scheduled && !(reads.isEmpty() && held.isEmpty())) {
      scheduled = true;
      env.after(
          CHECK_INTERVAL,
          () ->
              update()
                  .onComplete(_ -> {
                    scheduled = false;
                    schedule();
                  }));
    }
  }

  private Future<?> update() {
    long now = env.nanos();
    var wanted = new HashSet<String>();
    for (var read : reads) {
      long ageNanos = now - read.startNanos;
      if (ageNanos >= CHECK_INTERVAL.toNanos() && ageNanos < MAX_HOLD.toNanos()) {
        wanted.add(read.ownerId);
      }
    }
    boolean renew = now - renewalNanos >= 0;
    var added = renew ? List.copyOf(wanted) : difference(wanted, held);
    var released = difference(held, wanted);
    if (added.isEmpty() && released.isEmpty()) {
      return Future.succeededFuture();
    }
    held = wanted;
    if (renew) {
      renewalNanos = now + RENEWAL_INTERVAL.toNanos();
    }
    return env.bus()
        .request(CatalogGcContract.HOLD_DATA, new HoldData(holder, added, released))
        .onFailure(cause -> {
          // The next check sends all holds again. Those that were not released will expire.
          renewalNanos = now;
          LOG.debug("Read holds not updated error={}", KintsugiException.from(cause).text());
        });
  }

  private static List<String> difference(Set<String> all, Set<String> excluded) {
    return all.stream().filter(id -> !excluded.contains(id)).toList();
  }
}
