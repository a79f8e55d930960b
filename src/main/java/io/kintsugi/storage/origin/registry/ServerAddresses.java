package io.kintsugi.storage.origin.registry;

import io.kintsugi.common.placement.OriginHardware;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Adds their addresses to the names of servers, so that two names of one server are recognized.
///
/// Lookups run in the background and apart from the probes, so a slow name service does not make an
/// origin unhealthy. A name that no longer resolves keeps its addresses.
final class ServerAddresses {
  private static final Duration REFRESH_INTERVAL = Duration.ofMinutes(5);
  private static final Duration RETRY_INTERVAL = Duration.ofSeconds(1);

  private record Lookup(Future<?> done, long startNanos) {}

  private final Function<String, Future<List<String>>> resolver;
  private final LongSupplier nanos;
  private final Runnable onChanged;
  private final Map<String, Lookup> lookups = new HashMap<>();
  private final Map<String, List<String>> partsByHost = new HashMap<>();

  /// @param resolver returns the hardware that a host name stands for
  ServerAddresses(
      Function<String, Future<List<String>>> resolver, LongSupplier nanos, Runnable onChanged) {
    this.resolver = resolver;
    this.nanos = nanos;
    this.onChanged = onChanged;
  }

  /// Returns the hardware with the addresses of its servers, as far as they are known.
  ///
  /// @param lastSeen an earlier result, which may be that of another process
  String complete(String hardware, @Nullable String lastSeen) {
    var hosts = OriginHardware.hostsOf(hardware);
    hosts.forEach(this::lookUpIfDue);
    return partsByHost.keySet().containsAll(hosts)
        ? OriginHardware.withAddresses(hardware, host -> partsByHost.getOrDefault(host, List.of()))
        : recall(hardware, lastSeen);
  }

  /// Returns `lastSeen` if it is this hardware with its addresses.
  static String recall(String hardware, @Nullable String lastSeen) {
    return lastSeen != null
            && OriginHardware.nameOf(lastSeen).equals(OriginHardware.nameOf(hardware))
            && OriginHardware.partsOf(lastSeen).containsAll(OriginHardware.partsOf(hardware))
        ? lastSeen
        : hardware;
  }

  private void lookUpIfDue(String host) {
    var last = lookups.get(host);
    long now = nanos.getAsLong();
    var interval = partsByHost.containsKey(host) ? REFRESH_INTERVAL : RETRY_INTERVAL;
    if (last == null || (last.done.isComplete() && now - last.startNanos >= interval.toNanos())) {
      var result = resolver.apply(host);
      lookups.put(host, new Lookup(result, now));
      result.onSuccess(parts -> {
        if (!parts.isEmpty() && !parts.equals(partsByHost.put(host, parts))) {
          onChanged.run();
        }
      });
    }
  }
}
