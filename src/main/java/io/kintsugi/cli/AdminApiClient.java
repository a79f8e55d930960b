package io.kintsugi.cli;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Blocking client for a node's REST API. Returns the `data` field of successful responses and
/// throws [CliException] for error responses.
public final class AdminApiClient {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(60);
  private static final int SUCCESS_FROM = 200;
  private static final int SUCCESS_BELOW = 300;

  private final URI base;
  private final HttpClient http =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .connectTimeout(CONNECT_TIMEOUT)
          .build();

  public AdminApiClient(String url) {
    this.base = parse(url);
  }

  private static URI parse(String url) {
    try {
      var uri = URI.create(url.endsWith("/") ? url.substring(0, url.length() - 1) : url);
      if (uri.getHost() == null || uri.getScheme() == null || !uri.getScheme().startsWith("http")) {
        throw new CliException(
            "USAGE", "invalid node URL '" + url + "'; expected http://HOST:PORT");
      }
      return uri;
    } catch (IllegalArgumentException e) {
      throw new CliException(
          "USAGE", "invalid node URL '" + url + "'; expected http://HOST:PORT", e);
    }
  }

  public URI base() {
    return base;
  }

  /// Creates a request body. The API treats null fields as absent.
  public static ObjectNode object() {
    return JsonNodeFactory.instance.objectNode();
  }

  public static JsonNode readTree(String text) {
    try {
      return JSON.readTree(text);
    } catch (JsonProcessingException e) {
      throw new CliException("NOT_JSON", "invalid JSON: " + e.getOriginalMessage(), e);
    }
  }

  /// Percent-encodes a path segment or query value.
  public static String escape(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20").replace("*", "%2A");
  }

  public JsonNode get(String path) {
    return data(send("GET", path, null, null));
  }

  public JsonNode post(String path, @Nullable JsonNode body) {
    return data(send("POST", path, body, null));
  }

  public JsonNode patch(String path, JsonNode body) {
    return data(send("PATCH", path, body, null));
  }

  public JsonNode delete(String path) {
    return data(send("DELETE", path, null, null));
  }

  public JsonNode put(String path, JsonNode body, @Nullable String ifMatch) {
    return data(send("PUT", path, body, ifMatch));
  }

  private static JsonNode data(String response) {
    var tree = readTree(response);
    return tree.has("data") ? tree.get("data") : tree;
  }

  private String send(
      String method, String path, @Nullable JsonNode body, @Nullable String ifMatch) {
    var publisher =
        body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body.toString());
    var request =
        HttpRequest.newBuilder(URI.create(base + path))
            .method(method, publisher)
            .timeout(RESPONSE_TIMEOUT);
    if (body != null) {
      request.header("Content-Type", "application/json");
    }
    if (ifMatch != null) {
      request.header("If-Match", ifMatch);
    }
    var response = exchange(request.build());
    if (response.statusCode() < SUCCESS_FROM || response.statusCode() >= SUCCESS_BELOW) {
      throw toException(method + " " + path, response);
    }
    return response.body();
  }

  private HttpResponse<String> exchange(HttpRequest request) {
    try {
      return http.send(request, BodyHandlers.ofString());
    } catch (ConnectException e) {
      throw new CliException(
          "NO_NODE",
          "cannot connect to "
              + base
              + "; start a node with 'bin/kintsugi dev', or set --url or KINTSUGI_URL",
          e);
    } catch (IOException e) {
      throw new UncheckedIOException("request to " + base + " failed: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException("INTERRUPTED", "interrupted", e);
    }
  }

  private static CliException toException(String operation, HttpResponse<String> response) {
    try {
      var tree = JSON.readTree(response.body());
      if (tree != null && tree.hasNonNull("message")) {
        var code = tree.path("code").asText("FAILED");
        var hint = tree.path("details").path("hint").asText("");
        var text = tree.get("message").asText() + " (" + code + ")";
        return new CliException(code, hint.isEmpty() ? text : text + "\n" + hint);
      }
    } catch (JsonProcessingException e) {
      return new CliException(
          "FAILED",
          operation + " returned HTTP " + response.statusCode() + " with a non-JSON body",
          e);
    }
    return new CliException("FAILED", operation + " returned HTTP " + response.statusCode());
  }
}
