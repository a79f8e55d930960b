package io.kintsugi.gateway.s3.admin;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.RequestTraceContract.RequestBatch;
import io.kintsugi.contract.node.RequestTraceContract.RequestRecord;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.requests.RequestFeed;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.Map;

/// Answers `mc admin trace` with a line of JSON for each request. The client applies all filters
/// but `--errors` and `--response-duration`, and gets REST requests with `--all`.
final class MinioTraceStream {
  /// MinIO's trace types. Only for those without HTTP does `mc` print the error.
  private static final int TYPE_OS = 1;

  private static final int TYPE_S3 = 4;

  private final RuntimeEnvironment env;
  private boolean stopping;

  MinioTraceStream(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(MemberContract.NODE_STOPPING, _ -> stopping = true);
  }

  /// Starts a response that ends when its caller is no longer authorized or the node stops.
  void start(S3Exchange exchange, S3RequestHead head) {
    if ("false".equals(head.param("s3"))) {
      throw KintsugiException.invalid("Kintsugi traces only requests. Use --call s3 or --all.");
    }
    var filter = new HashMap<String, String>();
    filter.put("min_duration", toMillis(requireNonNullElse(head.param("threshold"), "0s")));
    filter.putAll("true".equals(head.param("err")) ? Map.of("errors", "true") : Map.of());
    filter.putAll("true".equals(head.param("internal")) ? Map.of() : Map.of("protocol", "s3"));
    var feed = new RequestFeed(env, filter);
    if (exchange.tryStartStream("application/json")) {
      feed.follow(
              () -> stopping ? Future.failedFuture("stopping") : exchange.requireStillAuthorized(),
              batch -> exchange.compute(() -> encode(batch)).compose(exchange.response()::write))
          .onFailure(_ -> exchange.abort());
    }
  }

  /// Rounds one of Go's durations, such as `1.5s`, down to whole milliseconds.
  static String toMillis(String duration) {
    return duration
        .replaceFirst("^[\\d.]+[nuµ]s$", "0s")
        .replaceFirst("\\.(\\d+)s$", ".$1\\00s")
        .replaceFirst("\\.(\\d{3})\\d*s$", "s$1ms")
        .replaceFirst("\\.\\d+ms$", "ms");
  }

  /// Starts with a space, which keeps a quiet connection open.
  private String encode(RequestBatch batch) {
    var lines = new StringBuilder(" ");
    for (var warning : batch.warnings()) {
      lines.append(JsonObject.of("type", TYPE_OS, "time", env.clock().instant(), "error", warning));
    }
    batch.requests().forEach(request -> lines.append(toJson(request)).append('\n'));
    return lines.toString();
  }

  private static JsonObject toJson(RequestRecord request) {
    long nanos = (long) (request.durationMillis() * 1e6);
    var asked = JsonObject.of("time", request.time(), "method", request.method());
    asked.put("path", request.path()).put("client", request.client());
    var answered = Map.of("time", request.time().plusNanos(nanos), "statuscode", request.status());
    var stats = Map.of("inputbytes", request.receivedBytes(), "outputbytes", request.sentBytes());
    var custom = JsonObject.of("id", request.id(), "user", request.user(), "key", request.key());
    custom.put("reason", request.reason()).put("waits_ms", request.waitMillis().toString());
    return JsonObject.of("type", TYPE_S3, "time", request.time(), "dur", nanos, "custom", custom)
        .put("nodename", request.node())
        .put("funcname", request.protocol() + "." + request.operation())
        .put("path", request.path())
        .put("error", request.reason())
        .put("http", JsonObject.of("request", asked, "response", answered, "stats", stats));
  }
}
