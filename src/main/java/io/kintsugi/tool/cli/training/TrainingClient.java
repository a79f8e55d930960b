package io.kintsugi.tool.cli.training;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.kintsugi.tool.cli.connection.HttpClients;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/// Sends everyday requests to the node of a training run, and fails on an unexpected status. The
/// arguments are the node's REST and S3 URLs, and the credentials are in the environment.
public final class TrainingClient {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  /// What probes and scripts read, relative to `/api/v1/`. The dashboard's calls would take the
  /// cache past a limit of the JVM; see docs/design/start.md.
  private static final List<String> READS = List.of("/readyz", "/status/health", "buckets");

  private final URI api;
  private final HttpClient http;

  private TrainingClient(URI rest) {
    api = rest.resolve("/api/v1/");
    http = HttpClients.create(rest, Path.of("data/tls/cert.pem"));
  }

  public static void main(String[] args) throws IOException {
    var client = new TrainingClient(URI.create(args[0]));
    var s3 = new S3Training(client, URI.create(args[1]));
    var tree = Path.of("tree").toAbsolutePath();
    if (Files.notExists(tree)) {
      client.addTree(Files.createDirectory(tree));
    }
    s3.run();
    client.callRest("POST", "buckets/rest", "{}");
    client.callRest("DELETE", "buckets/rest", "");
    for (var path : READS) {
      client.callRest("GET", path, "");
    }
  }

  private void addTree(Path root) {
    callRest(
        "POST",
        "origins",
        "{\"id\":\"tree\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"" + root + "\"}");
    callRest("PUT", "trees/tree", "{\"sources\":[{\"origin\":\"tree\"}],\"writes\":true}");
  }

  private void callRest(String method, String path, String json) {
    var token = requireNonNull(System.getenv("KINTSUGI_ADMIN_TOKEN"));
    var headers = Map.of("authorization", "Bearer " + token, "content-type", "application/json");
    send(method, api.resolve(path), headers, json.getBytes(UTF_8));
  }

  /// Accepts status 404 for a path that ends with `missing`.
  HttpResponse<byte[]> send(String method, URI uri, Map<String, String> headers, byte[] body) {
    var request =
        HttpRequest.newBuilder(uri)
            .method(method, BodyPublishers.ofByteArray(body))
            .timeout(TIMEOUT);
    headers.forEach(request::header);
    try {
      var response = http.send(request.build(), BodyHandlers.ofByteArray());
      int status = response.statusCode();
      if (status >= 400 && !(status == 404 && uri.getPath().endsWith("missing"))) {
        throw new IllegalStateException(
            "%s %s returned %d: %s"
                .formatted(method, uri, status, new String(response.body(), UTF_8)));
      }
      return response;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }
}
