package io.kintsugi.core.diagnostics;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Adds up how long one request waits for each place: its client, a queue, the catalog or an
/// origin. It follows the request from verticle to verticle, but not to other nodes. Thread-safe.
public final class RequestWaits {
  public static final String CLIENT = "client";
  public static final String QUEUE = "queue";
  public static final String CATALOG = "catalog";

  private static final int MAX_REPORTED_PLACES = 4;

  private final Map<String, Stopwatch> byPlace = new HashMap<>();

  /// Runs while any wait for its place is open, so that overlapping waits count once.
  public static final class Stopwatch {
    private int openWaits;
    private long nanos;

    public synchronized void begin() {
      if (openWaits++ == 0) {
        nanos -= System.nanoTime();
      }
    }

    /// Ends one wait, if any is open.
    public synchronized void end() {
      if (openWaits > 0 && --openWaits == 0) {
        nanos += System.nanoTime();
      }
    }

    public <T> Future<T> during(Future<T> wait) {
      begin();
      return wait.onComplete(_ -> end());
    }

    /// Waits for work that another request has started, and continues in the current one.
    public <T> Future<T> join(Future<T> shared) {
      Promise<T> own = TraceContext.newPromise();
      during(shared).onComplete(own);
      return own.future();
    }

    private synchronized long millis() {
      return (nanos + (openWaits > 0 ? System.nanoTime() : 0)) / 1_000_000;
    }
  }

  /// Returns the current request's stopwatch for a place. Outside a request it has no effect.
  public static Stopwatch at(String place) {
    var waits = TraceContext.waits();
    return waits == null ? new Stopwatch() : waits.stopwatchOf(place);
  }

  public static Stopwatch atOrigin(@Nullable String originId) {
    return at(originId == null ? "origins" : "origin " + originId);
  }

  private synchronized Stopwatch stopwatchOf(String place) {
    return byPlace.computeIfAbsent(place, _ -> new Stopwatch());
  }

  /// Returns the places with the longest waits, including open ones, in descending order.
  public synchronized Map<String, Long> longestMillis() {
    var places = new ArrayList<Map.Entry<String, Long>>();
    byPlace.forEach((place, stopwatch) -> places.add(Map.entry(place, stopwatch.millis())));
    places.sort(Map.Entry.comparingByValue(Comparator.reverseOrder()));
    var longest = new LinkedHashMap<String, Long>();
    for (var place : places) {
      if (place.getValue() > 0 && longest.size() < MAX_REPORTED_PLACES) {
        longest.put(place.getKey(), place.getValue());
      }
    }
    return longest;
  }
}
