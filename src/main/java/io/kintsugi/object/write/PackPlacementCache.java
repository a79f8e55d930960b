package io.kintsugi.object.write;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Sends the small segments of each time window to the same origins, so that they share flushes.
/// Windows follow the wall clock, so all instances switch origins together.
public final class PackPlacementCache {
  private static final long MOMENT_MILLIS = 250;

  /// The bytes that this instance sends to one placement before it requests another.
  private static final long MOMENT_BYTES_MAX = 4 << 20;

  private static final int KINDS_MAX = 100;

  /// How long an origin is avoided after a failed write.
  private static final long SHUN_NANOS = 2_000_000_000;

  private final RuntimeEnvironment env;
  private final Map<Kind, Held> held = new HashMap<>();
  private final Map<Kind, Future<Placement>> asking = new HashMap<>();
  private final Map<String, Long> shunnedNanos = new HashMap<>();

  private record Kind(String strategy, int count) {}

  private static final class Held {
    private final Placement placement;
    private final long moment;
    private long leftBytes = MOMENT_BYTES_MAX;

    Held(Placement placement, long moment) {
      this.placement = placement;
      this.moment = moment;
    }
  }

  public PackPlacementCache(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(OriginContract.ORIGIN_CHANGED, _ -> held.clear());
  }

  /// Returns `count` origins, or fewer if not enough are writable.
  Future<Placement> take(String strategy, int count, long shardBytes) {
    var kind = new Kind(strategy, count);
    long moment = env.clock().instant().toEpochMilli() / MOMENT_MILLIS;
    var here = held.get(kind);
    if (here == null || here.moment != moment) {
      return ask(kind, moment, 0);
    }
    if (here.leftBytes < shardBytes) {
      return ask(kind, moment, 1);
    }
    here.leftBytes -= shardBytes;
    return Future.succeededFuture(here.placement);
  }

  /// Bypasses the cache, because the placement depends on the object key.
  Future<Placement> takeByKey(String strategy, int count, long keySpread) {
    return ask(new Kind(strategy, count), keySpread);
  }

  void shun(String originId) {
    shunnedNanos.put(originId, env.nanos() + SHUN_NANOS);
    held.values()
        .removeIf(here ->
            here.placement.origins().stream().anyMatch(ref -> ref.originId().equals(originId)));
  }

  private Future<Placement> ask(Kind kind, long moment, int further) {
    var pending = asking.get(kind);
    if (pending != null) {
      return pending;
    }
    var asked = ask(kind, moment + further).onSuccess(placement -> hold(kind, placement, moment));
    if (!asked.isComplete()) {
      asking.put(kind, asked);
      asked.onComplete(_ -> asking.remove(kind));
    }
    return asked;
  }

  private Future<Placement> ask(Kind kind, long spread) {
    long nowNanos = env.nanos();
    shunnedNanos.values().removeIf(until -> until - nowNanos < 0);
    var avoid = List.copyOf(shunnedNanos.keySet());
    return ask(kind, avoid, spread)
        .compose(placement ->
            placement.origins().size() < kind.count() && !avoid.isEmpty()
                ? ask(kind, List.of(), spread)
                : Future.succeededFuture(placement));
  }

  private Future<Placement> ask(Kind kind, List<String> avoid, long spread) {
    return env.bus()
        .request(
            OriginContract.PLACE,
            // Request capacity for the entire window, but classify the object as minimal in size.
            new Place(kind.count(), avoid, kind.strategy(), MOMENT_BYTES_MAX, spread, 0L, null));
  }

  private void hold(Kind kind, Placement placement, long moment) {
    if (placement.origins().size() < kind.count()) {
      held.remove(kind);
      return;
    }
    if (held.size() >= KINDS_MAX) {
      held.clear();
    }
    held.put(kind, new Held(placement, moment));
  }
}
