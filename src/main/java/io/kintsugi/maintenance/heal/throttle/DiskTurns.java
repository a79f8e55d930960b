package io.kintsugi.maintenance.heal.throttle;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Starts transfers in the order of their arrival, and only a few MiB per origin at a time, so that
/// each head moves in one direction. Transfers on other origins may overtake. Confined to the heal
/// event loop.
public final class DiskTurns {
  /// A transfer of this size has its origins to itself.
  public static final long EXCLUSIVE_BYTES = 4 << 20;

  /// A longer transfer no longer holds its origins, because only one of them may be slow or hung.
  public static final Duration MAX_TURN = Duration.ofSeconds(5);

  private record Turn(Set<String> origins, long bytes, Promise<Void> started) {}

  private final RuntimeEnvironment env;
  private final IntSupplier maxTransfers;
  private final ArrayDeque<Turn> waiting = new ArrayDeque<>();
  private final Map<String, Long> bytesByOrigin = new HashMap<>();
  private int transfers;
  private boolean dispatching;

  public DiskTurns(RuntimeEnvironment env, IntSupplier maxTransfers) {
    this.env = env;
    this.maxTransfers = maxTransfers;
  }

  /// Runs a transfer of `bytes` on each of the origins when its turn has come.
  public <T> Future<T> run(Set<String> origins, long bytes, Supplier<Future<T>> transfer) {
    var turn = new Turn(Set.copyOf(origins), bytes, Promise.promise());
    var result = turn.started().future().compose(_ -> start(turn, transfer));
    waiting.add(turn);
    dispatch();
    return result;
  }

  private <T> Future<T> start(Turn turn, Supplier<Future<T>> transfer) {
    transfers++;
    addBytes(turn, turn.bytes());
    var expiry = env.after(MAX_TURN, () -> addBytes(turn, -turn.bytes()));
    return Future.succeededFuture()
        .compose(_ -> transfer.get())
        .andThen(_ -> {
          transfers--;
          addBytes(turn, expiry.cancel() ? -turn.bytes() : 0);
        });
  }

  private void addBytes(Turn turn, long bytes) {
    turn.origins().forEach(origin -> bytesByOrigin.merge(origin, bytes, Long::sum));
    dispatch();
  }

  private void dispatch() {
    if (!dispatching) {
      dispatching = true;
      for (var turn = pollNext(); turn != null; turn = pollNext()) {
        turn.started().complete();
      }
      dispatching = false;
    }
  }

  private @Nullable Turn pollNext() {
    var awaited = new HashSet<String>();
    for (var turns = waiting.iterator(); turns.hasNext() && transfers < maxTransfers.getAsInt(); ) {
      var turn = turns.next();
      if (turn.origins().stream().allMatch(id -> !awaited.contains(id) && fits(turn, id))) {
        turns.remove();
        return turn;
      }
      awaited.addAll(turn.origins());
    }
    return null;
  }

  private boolean fits(Turn turn, String origin) {
    long bytes = bytesByOrigin.getOrDefault(origin, 0L);
    return bytes == 0 || bytes + turn.bytes() <= EXCLUSIVE_BYTES;
  }
}
