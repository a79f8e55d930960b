package io.kintsugi.common.s3client;

import io.kintsugi.core.Secret;
import io.kintsugi.core.UntrustedText;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.net.PemTrustOptions;
import io.vertx.core.net.TrustOptions;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Settings for a bucket on another server. Start with [#of] and adjust with the `with` methods.
///
/// @param endpoint scheme, host and port, without a path
/// @param region the signing region, until the server reports another
/// @param prefix ends in `/`, or is empty for the whole bucket
/// @param pathStyle true to put the bucket in the path instead of the host name
/// @param certificates the certificate authorities that replace the default trust store
/// @param payloads whether large bodies are signed over plain HTTP
/// @param checksums whether uploads carry a SHA-256 for the server to store
/// @param multipartBytes streamed objects above this size use multipart uploads
/// @param partBytes the size of a part that is buffered in memory
/// @param quotaBytes the capacity of the prefix; 0 for unlimited
/// @param readOnly true to reject all writes
/// @param timeout applies to each step of an operation
/// @param connections the maximum number of concurrent connections
public record S3DriverSettings(
    URI endpoint,
    String region,
    String bucket,
    String prefix,
    Secret accessKey,
    Secret secretKey,
    @Nullable Secret sessionToken,
    boolean pathStyle,
    @Nullable TrustOptions certificates,
    PayloadSigning payloads,
    ChecksumMode checksums,
    long multipartBytes,
    int partBytes,
    long quotaBytes,
    boolean readOnly,
    Duration timeout,
    int connections) {
  /// The S3 minimum for every part except the last.
  public static final int MIN_PART_BYTES = 5 << 20;

  /// Whether large bodies are covered by the signature when TLS does not protect them.
  public enum PayloadSigning {
    /// Bodies above 1 MiB are streamed unsigned.
    UNSIGNED,
    /// All bodies are signed, so large objects are uploaded as buffered parts.
    SIGNED
  }

  /// When to send checksum headers, which some S3-compatible servers reject.
  public enum ChecksumMode {
    WHEN_REQUIRED,
    ALWAYS
  }

  public S3DriverSettings {
    var scheme = String.valueOf(endpoint.getScheme()).toLowerCase(Locale.ROOT);
    require(scheme.equals("http") || scheme.equals("https"), "endpoint must be http or https");
    require(endpoint.getHost() != null, "endpoint has no host");
    var path = endpoint.getRawPath();
    require(path == null || path.isEmpty() || path.equals("/"), "endpoint must have no path");
    require(endpoint.getRawUserInfo() == null, "endpoint must not contain credentials");
    require(!region.isBlank(), "region is missing");
    require(bucket.matches("[A-Za-z0-9._-]{1,255}"), "bucket is not a valid bucket name");
    require(prefix.isEmpty() || prefix.endsWith("/"), "prefix must end in /");
    require(!("/" + prefix).contains("//"), "prefix must not begin with / or contain //");
    require(partBytes >= MIN_PART_BYTES, "partBytes must be at least " + MIN_PART_BYTES);
    require(multipartBytes >= partBytes, "multipartBytes must be at least partBytes");
    require(quotaBytes >= 0, "quotaBytes must not be negative");
    require(timeout.isPositive(), "timeout must be positive");
    require(connections >= 8, "connections must be at least 8");
  }

  /// Returns the defaults: path style, no quota and a 30-second timeout.
  public static S3DriverSettings of(
      URI endpoint, String bucket, String prefix, Secret accessKey, Secret secretKey) {
    return new S3DriverSettings(
        endpoint,
        "us-east-1",
        bucket,
        prefix,
        accessKey,
        secretKey,
        null,
        true,
        null,
        PayloadSigning.UNSIGNED,
        ChecksumMode.WHEN_REQUIRED,
        64L << 20,
        8 << 20,
        0,
        false,
        Duration.ofSeconds(30),
        64);
  }

  private static final class Builder {
    private URI endpoint;
    private String region;
    private String bucket;
    private String prefix;
    private Secret accessKey;
    private Secret secretKey;
    private @Nullable Secret sessionToken;
    private boolean pathStyle;
    private @Nullable TrustOptions certificates;
    private PayloadSigning payloads;
    private ChecksumMode checksums;
    private long multipartBytes;
    private int partBytes;
    private long quotaBytes;
    private boolean readOnly;
    private Duration timeout;
    private int connections;

    private Builder(S3DriverSettings from) {
      endpoint = from.endpoint;
      region = from.region;
      bucket = from.bucket;
      prefix = from.prefix;
      accessKey = from.accessKey;
      secretKey = from.secretKey;
      sessionToken = from.sessionToken;
      pathStyle = from.pathStyle;
      certificates = from.certificates;
      payloads = from.payloads;
      checksums = from.checksums;
      multipartBytes = from.multipartBytes;
      partBytes = from.partBytes;
      quotaBytes = from.quotaBytes;
      readOnly = from.readOnly;
      timeout = from.timeout;
      connections = from.connections;
    }
  }

  private S3DriverSettings with(Consumer<Builder> change) {
    var builder = new Builder(this);
    change.accept(builder);
    return new S3DriverSettings(
        builder.endpoint,
        builder.region,
        builder.bucket,
        builder.prefix,
        builder.accessKey,
        builder.secretKey,
        builder.sessionToken,
        builder.pathStyle,
        builder.certificates,
        builder.payloads,
        builder.checksums,
        builder.multipartBytes,
        builder.partBytes,
        builder.quotaBytes,
        builder.readOnly,
        builder.timeout,
        builder.connections);
  }

  public S3DriverSettings withRegion(String value) {
    return with(builder -> builder.region = value);
  }

  public S3DriverSettings withSessionToken(@Nullable Secret value) {
    return with(builder -> builder.sessionToken = value);
  }

  public S3DriverSettings withPathStyle(boolean value) {
    return with(builder -> builder.pathStyle = value);
  }

  public S3DriverSettings withCertificates(@Nullable Path pemFile) {
    var trust = pemFile == null ? null : new PemTrustOptions().addCertPath(pemFile.toString());
    return with(builder -> builder.certificates = trust);
  }

  public S3DriverSettings withCertificateText(String pem) {
    var trust = new PemTrustOptions().addCertValue(Buffer.buffer(pem));
    return with(builder -> builder.certificates = trust);
  }

  public S3DriverSettings withPayloads(PayloadSigning value) {
    return with(builder -> builder.payloads = value);
  }

  public S3DriverSettings withChecksums(ChecksumMode value) {
    return with(builder -> builder.checksums = value);
  }

  public S3DriverSettings withQuotaBytes(long value) {
    return with(builder -> builder.quotaBytes = value);
  }

  public S3DriverSettings withReadOnly(boolean value) {
    return with(builder -> builder.readOnly = value);
  }

  public S3DriverSettings withTimeout(Duration value) {
    return with(builder -> builder.timeout = value);
  }

  public S3DriverSettings withParts(long thresholdBytes, int bytesPerPart) {
    return with(builder -> {
      builder.multipartBytes = thresholdBytes;
      builder.partBytes = bytesPerPart;
    });
  }

  S3DriverSettings withSecretKey(Secret value) {
    return with(builder -> builder.secretKey = value);
  }

  S3DriverSettings withBucket(String value) {
    return with(builder -> builder.bucket = value);
  }

  boolean isTls() {
    return endpoint.getScheme().equalsIgnoreCase("https");
  }

  /// Returns whether a body must be hashed, and therefore buffered, before it is sent.
  public boolean requiresBuffering() {
    return checksums == ChecksumMode.ALWAYS || (payloads == PayloadSigning.SIGNED && !isTls());
  }

  /// Makes text from the server fit for an error message.
  public String sanitize(String text) {
    return UntrustedText.sanitize(text, accessKey, secretKey, sessionToken);
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }
}
