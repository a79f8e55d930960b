package io.kintsugi.gateway.rest;

import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/// Blocking HTTP client for REST tests.
public final class RestTestClient implements AutoCloseable {
  private final HttpClient http;
  private final int port;

  public RestTestClient(int port) {
    this(port, HttpClient.Version.HTTP_1_1);
  }

  private RestTestClient(int port, HttpClient.Version version) {
    this.port = port;
    http = HttpClient.newBuilder().version(version).build();
  }

  /// Returns a client whose connection has been upgraded to HTTP/2.
  public static RestTestClient http2(int port) {
    var client = new RestTestClient(port, HttpClient.Version.HTTP_2);
    client.get("/livez");
    return client;
  }

  public record Response(int status, HttpResponse<String> response) {
    public JsonObject json() {
      return new JsonObject(response.body());
    }

    public JsonObject data() {
      return json().getJsonObject("data");
    }

    public @Nullable String header(String name) {
      return response.headers().firstValue(name).orElse(null);
    }
  }

  public Response get(String path) {
    return call("GET", path, null);
  }

  public Response call(String method, String path, @Nullable String body, String... headers) {
    var request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path));
    if (body == null) {
      request.method(method, BodyPublishers.noBody());
    } else {
      request.method(method, BodyPublishers.ofString(body));
      request.setHeader("Content-Type", "application/json");
    }
    for (int i = 0; i < headers.length; i += 2) {
      request.setHeader(headers[i], headers[i + 1]);
    }
    try {
      var response = http.send(request.build(), BodyHandlers.ofString());
      return new Response(response.statusCode(), response);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  /// Sends a raw request and reads until the server closes the connection.
  String raw(String request) {
    return raw("127.0.0.1", request);
  }

  String raw(String address, String request) {
    try (var socket = new Socket(InetAddress.ofLiteral(address), port)) {
      socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
      socket.getOutputStream().flush();
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    http.close();
  }
}
