package io.kintsugi.gateway.requests;

import io.kintsugi.common.health.HealthSurvey;
import io.kintsugi.contract.node.RequestTraceContract;
import io.kintsugi.contract.node.RequestTraceContract.ReadRequests;
import io.kintsugi.contract.node.RequestTraceContract.RequestBatch;
import io.kintsugi.contract.node.RequestTraceContract.RequestRecord;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.diagnostics.TraceContext;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads the [RequestHistory] of all reachable nodes for one viewer.
public record RequestFeed(RuntimeEnvironment env, Map<String, String> filter) {
  private static final String NEW_WATCH = "new";
  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  /// Throws INVALID_REQUEST if the filter is not valid.
  public RequestFeed {
    var _ = RequestFilter.compile(filter, env.clock().instant());
  }

  /// Returns requests, oldest first. A node that does not respond becomes a warning.
  ///
  /// @param watch `new`, the watch of the previous batch, or null for the recent requests
  public Future<RequestBatch> read(@Nullable String watch) {
    boolean starts = NEW_WATCH.equals(watch);
    var query = new ReadRequests(filter, starts ? TraceContext.newId() : watch, !starts);
    var nodes = Stream.concat(Stream.of(env.node()), env.bus().reachablePeers().stream());
    var reads = new ArrayList<>(nodes.map(node -> readNode(node, query)).toList());
    if (starts || watch == null) {
      reads.add(warnOfUnreachableNodes());
    }
    return Future.all(reads)
        .map(all -> {
          List<RequestBatch> batches = all.list();
          var requests = batches.stream().flatMap(batch -> batch.requests().stream());
          return new RequestBatch(
              requests.sorted(Comparator.comparing(RequestRecord::time)).toList(),
              batches.stream().flatMap(batch -> batch.warnings().stream()).toList(),
              query.watch());
        });
  }

  private Future<RequestBatch> warnOfUnreachableNodes() {
    return new HealthSurvey(env)
        .listMissingNodes()
        .map(all -> all.stream().map("Requests of %s are missing: unreachable"::formatted).toList())
        .otherwise(List.of("Requests may be missing: the list of nodes is unknown"))
        .map(warnings -> new RequestBatch(List.of(), warnings, null));
  }

  private Future<RequestBatch> readNode(String node, ReadRequests query) {
    return env.bus()
        .request(RequestTraceContract.READ_REQUESTS.onNode(node), query)
        .otherwise(cause -> {
          var reason = RpcMethod.redactAddresses(KintsugiException.from(cause).text());
          var warning = "Requests of " + node + " are missing: " + reason;
          return new RequestBatch(List.of(), List.of(warning), null);
        });
  }

  /// Sends one batch after another, until `check` or `send` fails.
  ///
  /// @param check precedes each batch, and fails if the viewer has left or lost its rights
  public Future<Void> follow(Supplier<Future<?>> check, Function<RequestBatch, Future<?>> send) {
    var watch = new AtomicReference<@Nullable String>(NEW_WATCH);
    return SequentialFutures.repeat(() -> {
      var due = env.timer(POLL_INTERVAL).map(true);
      return check
          .get()
          .compose(_ -> read(watch.get()))
          .onSuccess(batch -> watch.set(batch.watch()))
          .compose(batch -> send.apply(batch).compose(_ -> due));
    });
  }
}
