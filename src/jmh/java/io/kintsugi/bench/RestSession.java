package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.check;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.bench.HttpConnection.Response;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.NullMarked;

/// Sends REST requests from any thread, and checks the responses.
@NullMarked
record RestSession(HttpConnectionPool pool) {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Set<String> UNFINISHED = Set.of("started", "scanning", "queued", "running");
  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);

  /// @param request the method, the target and any JSON body, with spaces between them and single
  ///   instead of double quotes
  Response call(String request) throws IOException {
    var parts = request.split(" ", 3);
    return parts.length == 2
        ? send(parts[0], parts[1], Map.of(), Payload.EMPTY, true)
        : sendJson(parts[0], parts[1], Payload.of(parts[2].replace('\'', '"')));
  }

  /// Returns the `data` field of the response.
  JsonNode data(String request) throws IOException {
    return JSON.readTree(call(request).text()).path("data");
  }

  Response sendJson(String method, String target, Payload body) throws IOException {
    return send(method, target, Map.of("content-type", "application/json"), body, true);
  }

  JsonNode upload(String method, String target, Payload body) throws IOException {
    var headers = Map.of("content-type", "application/octet-stream");
    return JSON.readTree(send(method, target, headers, body, true).text()).path("data");
  }

  void download(String target, long sizeBytes) throws IOException {
    check(send("GET", target, Map.of(), Payload.EMPTY, false).bodyBytes(), sizeBytes);
  }

  /// Polls the status of a task until it has ended, and throws unless it has completed.
  static void awaitCompletion(Callable<String> status) throws Exception {
    var latest = status.call();
    while (UNFINISHED.contains(latest.toLowerCase(Locale.ROOT))) {
      Thread.sleep(POLL_INTERVAL);
      latest = status.call();
    }
    if (!latest.equals("Completed") && !latest.equals("done")) {
      throw new IllegalStateException("The task ended as " + latest);
    }
  }

  private Response send(
      String method, String target, Map<String, String> headers, Payload body, boolean keepsText)
      throws IOException {
    var response = pool.send(method, target, headers, body, keepsText);
    return HttpConnectionPool.successful(method + " " + target, response);
  }
}
