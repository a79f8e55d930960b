package io.kintsugi.storage.importer.source;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3ClientResponse;
import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.common.s3client.S3HttpClient;
import io.kintsugi.common.s3client.S3ResponseParser;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.core.ConnectionErrors;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.auth.JWTOptions;
import io.vertx.ext.auth.PubSecKeyOptions;
import io.vertx.ext.auth.impl.jose.JWK;
import io.vertx.ext.auth.impl.jose.JWT;
import java.time.Instant;
import java.util.Map;
import java.util.Set;

/// Sends requests to a source and maps its failures to [ImportFailures], without the credentials.
public final class SourceClient {
  /// The detail that holds the HTTP status of an error response.
  public static final String STATUS = "status";

  private static final Set<String> BAD_CREDENTIALS =
      Set.of(
          "InvalidAccessKeyId",
          "SignatureDoesNotMatch",
          "AuthorizationHeaderMalformed",
          "ExpiredToken",
          "InvalidToken",
          "InvalidTokenId",
          "InvalidSecurity",
          "AccountProblem");

  private final S3HttpClient http;
  private final S3DriverSettings settings;
  private String keyPrefix = "";

  SourceClient(S3HttpClient http, S3DriverSettings settings) {
    this.http = http;
    this.settings = settings;
  }

  /// Returns a client for the objects of a bucket that shares this server client's connections.
  public SourceClient within(String bucket) {
    var client = new SourceClient(http, settings);
    client.keyPrefix = bucket + "/";
    return client;
  }

  /// Succeeds with any response except one that rejects the credentials.
  public Future<S3ClientResponse> send(S3ClientRequest request, int maxBytes) {
    return http.send(request.withKeyPrefix(keyPrefix), maxBytes, settings.timeout())
        .recover(this::failTransport)
        .map(response -> {
          if (!response.isSuccess() && BAD_CREDENTIALS.contains(errorCode(response))) {
            throw toFailure(response);
          }
          return response;
        });
  }

  Future<S3HttpClient.PulledResponse> pull(S3ClientRequest request) {
    return http.pull(request.withKeyPrefix(keyPrefix)).recover(this::failTransport);
  }

  <T> Future<T> failTransport(Throwable cause) {
    var text = ConnectionErrors.describe(cause);
    return Future.failedFuture(
        ImportFailures.retryable(
            ImportIssueCode.UNREADABLE,
            "The connection to " + settings.endpoint() + " failed: " + settings.sanitize(text)));
  }

  public S3ClientResponse requireSuccess(S3ClientResponse response) {
    if (!response.isSuccess()) {
      throw toFailure(response);
    }
    return response;
  }

  /// Returns whether this is a passing error, after which the HTTP client has already repeated the
  /// request as often as it may.
  public static boolean wasRetried(Throwable cause) {
    var status = KintsugiException.from(cause).detail(STATUS);
    return status != null && S3ClientResponse.isPassing(Integer.parseInt(status));
  }

  static String errorCode(S3ClientResponse response) {
    return S3ResponseParser.parseError(response.body()).code();
  }

  public KintsugiException toFailure(S3ClientResponse response) {
    var error = S3ResponseParser.parseError(response.body());
    int status = response.status();
    var answer =
        settings.sanitize(("HTTP " + status + " " + error.code() + " " + error.message()).strip());
    if (BAD_CREDENTIALS.contains(error.code())) {
      return KintsugiException.of(
          FailureCode.AUTH_ERROR,
          "The source rejects the credentials (" + answer + "). Check the access and secret key.");
    }
    boolean mayPass = status / 100 == 2 || status == 408 || status == 429 || status >= 500;
    var text = "The source answered " + answer;
    var failure =
        mayPass && status != 501
            ? ImportFailures.retryable(ImportIssueCode.UNREADABLE, text)
            : ImportFailures.issue(ImportIssueCode.UNREADABLE, text);
    return failure.withDetails(Map.of(STATUS, Integer.toString(status)));
  }

  /// Returns a token for MinIO's metrics, as `mc admin prometheus generate` makes it.
  String metricsToken(Instant expiry) {
    var key = new PubSecKeyOptions().setAlgorithm("HS512").setBuffer(settings.secretKey().reveal());
    var claims =
        JsonObject.of(
            "sub",
            settings.accessKey().reveal(),
            "iss",
            "prometheus",
            "exp",
            expiry.getEpochSecond());
    return new JWT()
        .addJWK(new JWK(key))
        .sign(claims, new JWTOptions().setAlgorithm("HS512").setNoTimestamp(true));
  }

  public String sanitize(String text) {
    return settings.sanitize(text);
  }

  public void close() {
    http.close();
  }
}
