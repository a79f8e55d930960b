package io.kintsugi.gateway.web.auth;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.vertx.core.AsyncResult;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongSupplier;

/// Caches credential lookups in a gateway, so that a request normally needs no bus round trip.
///
/// A result is used for at most [#MAX_AGE], counted from the start of its lookup. That bounds how
/// long a revoked credential works on any node, even if the change event is lost or the database is
/// unreachable. A credential in use is reloaded in the background before it reaches that age.
/// Failures are not cached, so made-up credentials evict nothing; the `access` verticle refuses
/// them from memory. Confined to one event loop.
public final class CredentialCache<V> {
  static final Duration MAX_AGE = Duration.ofMillis(1_500);
  static final Duration REFRESH_AGE = Duration.ofMillis(750);

  private static final int MAX_ENTRIES = 10_000;

  private record Entry<T>(T value, long startNanos) {}

  private final LongSupplier nanos;
  private final Function<String, Future<V>> lookup;
  private final Cache<String, Entry<V>> entries;
  private final Map<String, Entry<Future<V>>> pending = new HashMap<>();

  CredentialCache(LongSupplier nanos, Function<String, Future<V>> lookup) {
    this(nanos, MAX_ENTRIES, lookup);
  }

  private CredentialCache(LongSupplier nanos, int maxEntries, Function<String, Future<V>> lookup) {
    entries = Caffeine.newBuilder().maximumSize(maxEntries).executor(Runnable::run).build();
    this.nanos = nanos;
    this.lookup = lookup;
  }

  /// Creates a cache that is also cleared whenever a credential changes.
  ///
  /// @param lookup fails with AUTH_ERROR for an unknown credential
  public static <V> CredentialCache<V> create(
      RuntimeEnvironment env, Function<String, Future<V>> lookup) {
    return create(env, MAX_ENTRIES, lookup);
  }

  /// For large entries, of which fewer must be kept.
  public static <V> CredentialCache<V> create(
      RuntimeEnvironment env, int maxEntries, Function<String, Future<V>> lookup) {
    var cache = new CredentialCache<>(env::nanos, maxEntries, lookup);
    env.bus().subscribe(AccessContract.CREDENTIALS_CHANGED, _ -> cache.clear());
    return cache;
  }

  public Future<V> get(String key) {
    long now = nanos.getAsLong();
    var entry = entries.getIfPresent(key);
    if (entry == null || isOlder(entry, now, MAX_AGE)) {
      return RequestWaits.at(RequestWaits.CATALOG).join(load(key, now));
    }
    if (isOlder(entry, now, REFRESH_AGE)) {
      load(key, now);
    }
    return Future.succeededFuture(entry.value());
  }

  void clear() {
    entries.invalidateAll();
    pending.clear();
  }

  private Future<V> load(String key, long now) {
    var running = pending.get(key);
    if (running != null && !isOlder(running, now, MAX_AGE)) {
      return running.value();
    }
    var started = new Entry<>(lookup.apply(key), now);
    pending.put(key, started);
    return started.value().andThen(result -> onLoaded(key, started, result));
  }

  private void onLoaded(String key, Entry<Future<V>> started, AsyncResult<V> result) {
    // A lookup that was cleared or superseded may have read the state before a change.
    if (!pending.remove(key, started)) {
      return;
    }
    if (result.succeeded()) {
      entries.put(key, new Entry<>(result.result(), started.startNanos()));
    } else if (KintsugiException.from(result.cause()).is(FailureCode.AUTH_ERROR)) {
      entries.invalidate(key);
    }
  }

  private static boolean isOlder(Entry<?> entry, long now, Duration age) {
    return now - entry.startNanos() >= age.toNanos();
  }
}
