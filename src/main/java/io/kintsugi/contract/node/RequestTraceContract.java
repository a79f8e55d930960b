package io.kintsugi.contract.node;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bus API for the requests that the gateways of a node have answered.
public final class RequestTraceContract {
  /// A watch ends if it is not read for this long.
  public static final Duration WATCH_LIFETIME = Duration.ofSeconds(10);

  /// Published for failed and slow requests, and for all others during a watch.
  public static final Topic<RequestRecord> REQUEST_ENDED =
      new Topic<>("member.event.request-ended.v1", RequestRecord.class).local();

  public static final Topic<EmptyResponse> WATCH_RENEWED =
      new Topic<>("member.event.watch-renewed.v1", EmptyResponse.class).local();

  /// Answered from memory. Fails with UNAVAILABLE if the node has too many watches.
  public static final RpcMethod<ReadRequests, RequestBatch> READ_REQUESTS =
      new RpcMethod<>(
          "member.call.read-requests.v1", ReadRequests.class, RequestBatch.class, 2_000);

  /// One request, as the schema `Request` of the REST API describes it. Its texts are short,
  /// printable and free of secrets, and empty if they do not apply.
  public record RequestRecord(
      Instant time,
      String id,
      String node,
      String protocol,
      String client,
      String user,
      String key,
      String method,
      String path,
      String operation,
      String bucket,
      String object,
      int status,
      @JsonProperty("received_bytes") long receivedBytes,
      @JsonProperty("sent_bytes") long sentBytes,
      @JsonProperty("duration_ms") double durationMillis,
      boolean slow,
      String reason,
      @JsonProperty("waits_ms") Map<String, Long> waitMillis) {}

  /// Takes what a watch has collected, or without one reads the recent failed and slow requests.
  ///
  /// @param resumed whether the viewer has read this watch before
  public record ReadRequests(Map<String, String> filter, @Nullable String watch, boolean resumed) {}

  /// Requests, with a warning for each reason that some are missing.
  public record RequestBatch(
      List<RequestRecord> requests, List<String> warnings, @Nullable String watch) {
    public RequestBatch {
      requests = List.copyOf(requests);
      warnings = List.copyOf(warnings);
    }
  }

  private RequestTraceContract() {}
}
