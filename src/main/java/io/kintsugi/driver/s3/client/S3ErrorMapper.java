package io.kintsugi.driver.s3.client;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.s3.client.S3ResponseParser.Problem;
import io.vertx.core.VertxException;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.channels.ClosedChannelException;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;

/// Maps S3 error responses and transport failures to [DriverError], with credentials redacted.
public final class S3ErrorMapper {
  private static final Set<String> MISCONFIGURED =
      Set.of(
          "InvalidAccessKeyId",
          "SignatureDoesNotMatch",
          "AuthorizationHeaderMalformed",
          "RequestTimeTooSkewed",
          "ExpiredToken",
          "InvalidToken",
          "InvalidSecurity",
          "AccountProblem",
          "NoSuchBucket",
          "InvalidBucketName",
          "PermanentRedirect",
          "TemporaryRedirect",
          "IllegalLocationConstraintException");
  private static final Set<String> FULL =
      Set.of(
          "QuotaExceeded",
          "InsufficientStorage",
          "InsufficientCapacity",
          "StorageFull",
          "XMinioStorageFull",
          "XMinioAdminBucketQuotaExceeded",
          "NotEnoughDiskSpace");
  private static final Set<String> THROTTLED =
      Set.of(
          "SlowDown",
          "TooManyRequests",
          "RequestLimitExceeded",
          "Throttling",
          "BandwidthLimitExceeded");

  private final S3DriverSettings settings;

  public S3ErrorMapper(S3DriverSettings settings) {
    this.settings = settings;
  }

  public DriverException refusal(String name, S3ClientResponse response) {
    return new DriverException(
        fault(name, response.status(), S3ResponseParser.problem(response.body())));
  }

  DriverError fault(String name, int status, Problem problem) {
    var code = problem.code();
    if (MISCONFIGURED.contains(code)) {
      return new DriverError.Misconfigured(name, text(status, problem));
    }
    if (FULL.contains(code) || status == 507) {
      return new DriverError.Full(name);
    }
    if (THROTTLED.contains(code) || status == 429) {
      return new DriverError.Throttled(name);
    }
    return switch (status) {
      case 301, 302, 307, 308, 401 -> new DriverError.Misconfigured(name, text(status, problem));
      case 403 -> new DriverError.Denied(name);
      case 404 -> new DriverError.NotFound(name);
      case 405 -> new DriverError.ReadOnly(name);
      case 412 -> new DriverError.Exists(name);
      case 408, 504 -> new DriverError.Timeout(name);
      case 502 -> new DriverError.Disconnected(name, text(status, problem));
      // A response to HEAD has no body and therefore no SlowDown code.
      case 503 -> new DriverError.Throttled(name);
      default -> new DriverError.Io(name, text(status, problem));
    };
  }

  private String text(int status, Problem problem) {
    var code = problem.code().isEmpty() ? "" : ", " + problem.code();
    var message = problem.message().isEmpty() ? "" : ": " + problem.message();
    var text = "the server returned HTTP " + status + code + message;
    return settings.withoutSecrets(text.length() > 500 ? text.substring(0, 500) : text);
  }

  public DriverException silence(String name, Throwable cause) {
    return cause instanceof DriverException told
        ? told
        : new DriverException(fault(name, cause), cause);
  }

  private DriverError fault(String name, Throwable cause) {
    var words = cause.getMessage() == null ? cause.getClass().getSimpleName() : cause.getMessage();
    var text = settings.withoutSecrets(words);
    return switch (cause) {
      case TimeoutException _ -> new DriverError.Timeout(name);
      case ConnectException _ when text.contains("timed out") -> new DriverError.Timeout(name);
      case SSLException _ when !text.contains("closed") ->
          new DriverError.Misconfigured(name, text);
      case ClosedChannelException _, VertxException _, IOException _ ->
          new DriverError.Disconnected(name, text);
      default -> new DriverError.Io(name, text);
    };
  }
}
