package io.kintsugi.node;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.StartupWait;
import io.kintsugi.common.filesystem.MountProbe;
import io.kintsugi.common.sql.DatabaseAvailability;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.core.format.OriginMarker;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Waits for the names, addresses, disks and external database of a node. All methods block.
public final class StartupPrerequisites {
  /// The listeners skip a missing IPv6 address, because IPv6 may be disabled.
  private static final Duration IPV6_WAIT = Duration.ofSeconds(30);

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);
  private static final Set<String> BUILT_IN_IPV6_HOSTS = Set.of("::", "::1");

  private StartupPrerequisites() {}

  /// Reads the configuration, again and again while a host name in it does not resolve.
  public static <T> T resolveConfig(Supplier<T> source) {
    var resolved = new ArrayList<T>();
    // Nothing has been started yet, so SIGTERM simply ends the process.
    new StartupWait(Promise.<Void>promise().future())
        .until(
            "a host name",
            () -> {
              try {
                resolved.add(source.get());
                return null;
              } catch (StartupException e) {
                if (e.getCause() instanceof UnknownHostException) {
                  return e.getMessage();
                }
                throw e;
              }
            });
    return resolved.getFirst();
  }

  public static void await(NodeConfig config, Future<Void> cancelled) {
    var wait = new StartupWait(cancelled);
    long ipv6DeadlineNanos = System.nanoTime() + IPV6_WAIT.toNanos();
    wait.until(
        "a listen address",
        () -> findMissingAddress(config.hosts(), System.nanoTime() - ipv6DeadlineNanos < 0));
    var cluster = config.cluster();
    if (cluster != null) {
      wait.until("the cluster address", () -> findBindProblem(cluster.address().getHostAddress()));
    }
    var uri = config.postgresUri();
    if (uri != null) {
      var database = PgConnectionConfig.parse(uri);
      wait.until("the database", () -> DatabaseAvailability.findProblem(database));
    }
  }

  /// Returns whether a disk holds an origin. Waits for a disk that hangs, because a node without a
  /// cluster key may generate one only if none of its disks depends on another.
  static boolean hasMarker(Path disk, Future<Void> cancelled) {
    var probe = new MountProbe<>(() -> Files.exists(disk.resolve(OriginMarker.FILE_NAME)));
    new StartupWait(cancelled)
        .until(
            "a disk before generating the cluster key",
            () -> probe.await(PROBE_TIMEOUT).isEmpty() ? disk + " does not respond" : null);
    return probe.await(PROBE_TIMEOUT).orElseThrow();
  }

  static @Nullable String findMissingAddress(List<String> hosts, boolean includeIpv6) {
    for (var host : hosts) {
      boolean required =
          hosts.size() == 1
              || !host.contains(":")
              || (includeIpv6 && !BUILT_IN_IPV6_HOSTS.contains(host));
      var problem = required ? findBindProblem(host) : null;
      if (problem != null) {
        return problem;
      }
    }
    return null;
  }

  private static @Nullable String findBindProblem(String host) {
    try (var socket = new Socket()) {
      socket.bind(new InetSocketAddress(host, 0));
      return null;
    } catch (IOException e) {
      return "Cannot listen on " + host + ": " + e.getMessage();
    }
  }

  /// Stops waiting for a long step if the start is cancelled. The step ends with the database.
  static void runUnlessCancelled(Runnable step, Future<Void> cancelled) {
    var done = Promise.<Void>promise();
    cancelled.onSuccess(_ -> done.tryFail(new StartupException("shutdown requested")));
    Thread.ofPlatform()
        .daemon()
        .uncaughtExceptionHandler((_, cause) -> done.tryFail(cause))
        .start(() -> {
          step.run();
          done.tryComplete();
        });
    done.future().await();
  }
}
