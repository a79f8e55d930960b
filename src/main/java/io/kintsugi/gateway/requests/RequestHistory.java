package io.kintsugi.gateway.requests;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.node.RequestTraceContract;
import io.kintsugi.contract.node.RequestTraceContract.ReadRequests;
import io.kintsugi.contract.node.RequestTraceContract.RequestBatch;
import io.kintsugi.contract.node.RequestTraceContract.RequestRecord;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/// Holds a node's recent failed and slow requests, and a bounded queue for each live viewer.
/// Viewers fetch their queues, so no request ever waits for one. Confined to one event loop.
public final class RequestHistory {
  static final int MAX_RECORDS = 1_000;
  static final int MAX_WATCHES = 16;

  private record Watch(
      Predicate<RequestRecord> filter, Instant until, List<RequestRecord> queue, AtomicLong lost) {}

  private final RuntimeEnvironment env;
  private final Map<String, Watch> watches = new HashMap<>();

  /// The largest group makes room, so that a flood of one kind of failure displaces only itself.
  private final Map<String, ArrayDeque<RequestRecord>> recent = new LinkedHashMap<>();

  private long addedCount;

  public RequestHistory(RuntimeEnvironment env) {
    this.env = env;
  }

  public void add(RequestRecord request) {
    watches.values().removeIf(this::hasExpired);
    for (var watch : watches.values()) {
      boolean wanted = watch.filter().test(request);
      if (wanted && watch.queue().size() < MAX_RECORDS) {
        watch.queue().add(request);
      } else if (wanted) {
        watch.lost().incrementAndGet();
      }
    }
    if (request.slow() || !request.reason().isEmpty()) {
      var group = request.user() + " " + request.reason().split(":", 2)[0];
      recent.computeIfAbsent(group, _ -> new ArrayDeque<>()).add(request);
      if (++addedCount > MAX_RECORDS) {
        Collections.max(recent.values(), Comparator.comparingInt(ArrayDeque::size)).remove();
        recent.values().removeIf(ArrayDeque::isEmpty);
      }
    }
  }

  private boolean hasExpired(Watch watch) {
    return env.monotonicNow().isAfter(watch.until());
  }

  public RequestBatch read(ReadRequests request) {
    var filter = RequestFilter.compile(request.filter(), env.clock().instant());
    var id = request.watch();
    if (id == null) {
      var found = recent.values().stream().flatMap(ArrayDeque::stream).filter(filter).toList();
      return new RequestBatch(found, List.of(), null);
    }
    watches.values().removeIf(this::hasExpired);
    if (watches.size() >= MAX_WATCHES && !watches.containsKey(id)) {
      throw KintsugiException.unavailable("it already has " + MAX_WATCHES + " viewers");
    }
    env.bus().publish(RequestTraceContract.WATCH_RENEWED, new EmptyResponse());
    var expires = env.monotonicNow().plus(RequestTraceContract.WATCH_LIFETIME);
    var taken = watches.put(id, new Watch(filter, expires, new ArrayList<>(), new AtomicLong()));
    if (taken == null) {
      var gap = "Requests of %s may be missing: the watch was interrupted".formatted(env.node());
      return new RequestBatch(List.of(), request.resumed() ? List.of(gap) : List.of(), id);
    }
    var loss = taken.lost() + " requests of " + env.node() + " are missing: the viewer fell behind";
    return new RequestBatch(taken.queue(), taken.lost().get() > 0 ? List.of(loss) : List.of(), id);
  }
}
