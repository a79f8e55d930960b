package io.kintsugi.bench;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/// Sends requests on a fixed schedule, however long the earlier ones take.
final class PacedClients implements AutoCloseable {
  private record Request(String method, long startNanos, Future<Duration> latency) {}

  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final ExecutorService senders = Executors.newFixedThreadPool(32);
  private final List<Request> requests = new ArrayList<>();

  void schedule(String method, double perSecond, BenchTasks.Step request) {
    long periodNanos = (long) (1e9 / perSecond);
    timer.scheduleAtFixedRate(
        () -> send(method, request), periodNanos, periodNanos, TimeUnit.NANOSECONDS);
  }

  private void send(String method, BenchTasks.Step request) {
    long startNanos = System.nanoTime();
    Callable<Duration> timed =
        () -> {
          request.run();
          return Duration.ofNanos(System.nanoTime() - startNanos);
        };
    requests.add(new Request(method, startNanos, senders.submit(timed)));
  }

  /// Stops sending, and returns by method the latencies of the requests that began in the window.
  Map<String, List<Duration>> finish(DiskWindow window) throws Exception {
    timer.close();
    var latencies = new TreeMap<String, List<Duration>>();
    for (var request : requests) {
      var latency = request.latency().get(5, TimeUnit.MINUTES);
      if (request.startNanos() > window.startNanos()) {
        latencies.computeIfAbsent(request.method(), _ -> new ArrayList<>()).add(latency);
      }
    }
    return latencies;
  }

  @Override
  public void close() {
    timer.shutdownNow();
    senders.shutdownNow();
  }
}
