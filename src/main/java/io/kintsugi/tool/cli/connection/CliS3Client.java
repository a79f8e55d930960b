package io.kintsugi.tool.cli.connection;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4Signer;
import io.kintsugi.core.Secret;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Minimal blocking S3 client for the `demo` and `mount` commands.
public final class CliS3Client {

  private static final Duration RESPONSE_TIMEOUT = Duration.ofMinutes(10);
  private static final int OK = 200;
  private static final int FORBIDDEN = 403;
  private static final int CONFLICT = 409;
  private static final int BUFFER_BYTES = 256 * 1024;
  private static final int MAX_ERROR_CHARS = 300;

  public sealed interface ReadResult {
    record Complete(long bytes, String sha256) implements ReadResult {}

    /// An error response or a truncated body.
    record Failed(String reason) implements ReadResult {}
  }

  private final URI endpoint;
  private final SigV4Signer signer;
  private final HttpClient http;
  private String region = "us-east-1";

  /// @param caFile the certificates to trust, or null for those of the JDK
  public CliS3Client(URI endpoint, String accessKey, String secretKey, @Nullable Path caFile) {
    this.http = HttpClients.create(endpoint, caFile);
    this.endpoint = endpoint;
    this.signer = new SigV4Signer(new Secret(accessKey), new Secret(secretKey), null);
  }

  public void createBucket(String bucket) {
    var request = request("PUT", "/" + bucket, BodyPublishers.noBody(), Digests.EMPTY_SHA256);
    var response = send(request, BodyHandlers.ofString(), "create the bucket " + bucket);
    if (response.statusCode() != OK && response.statusCode() != CONFLICT) {
      throw toException("create the bucket " + bucket, response.statusCode(), response.body());
    }
  }

  /// Throws unless the credentials grant access to the bucket. Returns the node's region, for which
  /// later requests are signed.
  public String requireReadable(String bucket) {
    var operation = "access the bucket " + bucket;
    var request = request("HEAD", "/" + bucket, BodyPublishers.noBody(), Digests.EMPTY_SHA256);
    var response = send(request, BodyHandlers.ofString(), operation);
    var reported = response.headers().firstValue("x-amz-bucket-region").orElse(region);
    if (!reported.equals(region)) {
      region = reported;
      request = request("HEAD", "/" + bucket, BodyPublishers.noBody(), Digests.EMPTY_SHA256);
      response = send(request, BodyHandlers.ofString(), operation);
    }
    if (response.statusCode() == FORBIDDEN) {
      throw new CliException(
          "FORBIDDEN",
          "the node rejected the S3 credentials; set KINTSUGI_S3_ACCESS_KEY and"
              + " KINTSUGI_S3_SECRET_KEY, or run this command in the directory of its"
              + " kintsugi.toml");
    }
    if (response.statusCode() != OK) {
      throw toException(operation, response.statusCode(), response.body());
    }
    return region;
  }

  /// Uploads a file. The node verifies the content against the signed `sha256`.
  public void put(String bucket, String key, Path file, String sha256) {
    var operation = "store " + bucket + "/" + key;
    try {
      var request = request("PUT", path(bucket, key), BodyPublishers.ofFile(file), sha256);
      var response = send(request, BodyHandlers.ofString(), operation);
      if (response.statusCode() != OK) {
        throw toException(operation, response.statusCode(), response.body());
      }
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot read " + file + ": " + e.getMessage(), e);
    }
  }

  public ReadResult get(String bucket, String key) {
    var request = request("GET", path(bucket, key), BodyPublishers.noBody(), Digests.EMPTY_SHA256);
    var response = send(request, BodyHandlers.ofInputStream(), "read " + bucket + "/" + key);
    try (var body = response.body()) {
      if (response.statusCode() != OK) {
        var text = new String(body.readNBytes(BUFFER_BYTES), StandardCharsets.UTF_8);
        return new ReadResult.Failed(
            errorMessage("read " + bucket + "/" + key, response.statusCode(), text));
      }
      return digest(body);
    } catch (IOException e) {
      return new ReadResult.Failed("download aborted: " + e.getMessage());
    }
  }

  public static ReadResult.Complete digest(InputStream body) throws IOException {
    var digest = Digests.newDigest("SHA-256");
    var buffer = new byte[BUFFER_BYTES];
    long bytes = 0;
    for (int n = body.read(buffer); n >= 0; n = body.read(buffer)) {
      digest.update(buffer, 0, n);
      bytes += n;
    }
    return new ReadResult.Complete(bytes, HexFormat.of().formatHex(digest.digest()));
  }

  private HttpRequest request(String method, String path, BodyPublisher body, String sha256) {
    var uri = URI.create(endpoint + path);
    var request = HttpRequest.newBuilder(uri).method(method, body).timeout(RESPONSE_TIMEOUT);
    var host = Map.of("host", uri.getRawAuthority());
    var headers = signer.sign(method, uri.getRawPath(), "", host, sha256, region, Instant.now());
    headers.remove("host"); // HttpClient sets this header itself.
    headers.forEach(request::header);
    return request.build();
  }

  private static String path(String bucket, String key) {
    return "/"
        + bucket
        + "/"
        + Arrays.stream(key.split("/", -1))
            .map(AdminApiClient::escape)
            .collect(Collectors.joining("/"));
  }

  private <T> HttpResponse<T> send(
      HttpRequest request, HttpResponse.BodyHandler<T> handler, String operation) {
    try {
      return http.send(request, handler);
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot " + operation + ": " + e, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException("INTERRUPTED", "interrupted", e);
    }
  }

  private static CliException toException(String operation, int status, String body) {
    return new CliException("FAILED", errorMessage(operation, status, body));
  }

  private static String errorMessage(String operation, int status, String body) {
    var excerpt = body.strip().replaceAll("\\s+", " ");
    return "cannot %s: %d %s"
        .formatted(
            operation, status, excerpt.substring(0, Math.min(excerpt.length(), MAX_ERROR_CHARS)));
  }
}
