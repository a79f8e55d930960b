package io.kintsugi.driver.s3.client;

import io.kintsugi.core.Secret;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Settings for an S3 origin. Start with [#of] and adjust with the `with` methods.
///
/// @param endpoint scheme, host and port, without a path
/// @param region the signing region, until the server reports another
/// @param prefix ends in `/`, or is empty for the whole bucket
/// @param pathStyle true to put the bucket in the path instead of the host name
/// @param certificates a PEM file of certificate authorities that replaces the default trust store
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
    @Nullable Path certificates,
    Payloads payloads,
    Checksums checksums,
    long multipartBytes,
    int partBytes,
    long quotaBytes,
    boolean readOnly,
    Duration timeout,
    int connections) {
  /// The S3 minimum for every part except the last.
  public static final int PART_BYTES_MIN = 5 << 20;

  /// Whether large bodies are covered by the signature when TLS does not protect them.
  public enum Payloads {
    /// Bodies above 1 MiB are streamed unsigned.
    UNSIGNED,
    /// All bodies are signed, so large objects are uploaded as buffered parts.
    SIGNED
  }

  /// When to send checksum headers, which some S3-compatible servers reject.
  public enum Checksums {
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
    require(partBytes >= PART_BYTES_MIN, "partBytes must be at least " + PART_BYTES_MIN);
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
        Payloads.UNSIGNED,
        Checksums.WHEN_REQUIRED,
        64L << 20,
        8 << 20,
        0,
        false,
        Duration.ofSeconds(30),
        64);
  }

  private static final class Draft {
    private URI endpoint;
    private String region;
    private String bucket;
    private String prefix;
    private Secret accessKey;
    private Secret secretKey;
    private @Nullable Secret sessionToken;
    private boolean pathStyle;
    private @Nullable Path certificates;
    private Payloads payloads;
    private Checksums checksums;
    private long multipartBytes;
    private int partBytes;
    private long quotaBytes;
    private boolean readOnly;
    private Duration timeout;
    private int connections;

    private Draft(S3DriverSettings from) {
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

  private S3DriverSettings with(Consumer<Draft> change) {
    var draft = new Draft(this);
    change.accept(draft);
    return new S3DriverSettings(
        draft.endpoint,
        draft.region,
        draft.bucket,
        draft.prefix,
        draft.accessKey,
        draft.secretKey,
        draft.sessionToken,
        draft.pathStyle,
        draft.certificates,
        draft.payloads,
        draft.checksums,
        draft.multipartBytes,
        draft.partBytes,
        draft.quotaBytes,
        draft.readOnly,
        draft.timeout,
        draft.connections);
  }

  public S3DriverSettings withRegion(String other) {
    return with(draft -> draft.region = other);
  }

  public S3DriverSettings withSessionToken(@Nullable Secret other) {
    return with(draft -> draft.sessionToken = other);
  }

  public S3DriverSettings withPathStyle(boolean other) {
    return with(draft -> draft.pathStyle = other);
  }

  public S3DriverSettings withCertificates(@Nullable Path other) {
    return with(draft -> draft.certificates = other);
  }

  public S3DriverSettings withPayloads(Payloads other) {
    return with(draft -> draft.payloads = other);
  }

  public S3DriverSettings withChecksums(Checksums other) {
    return with(draft -> draft.checksums = other);
  }

  public S3DriverSettings withQuotaBytes(long other) {
    return with(draft -> draft.quotaBytes = other);
  }

  public S3DriverSettings withReadOnly(boolean other) {
    return with(draft -> draft.readOnly = other);
  }

  public S3DriverSettings withTimeout(Duration other) {
    return with(draft -> draft.timeout = other);
  }

  public S3DriverSettings withConnections(int other) {
    return with(draft -> draft.connections = other);
  }

  public S3DriverSettings withParts(long fromBytes, int eachBytes) {
    return with(draft -> {
      draft.multipartBytes = fromBytes;
      draft.partBytes = eachBytes;
    });
  }

  S3DriverSettings withSecretKey(Secret other) {
    return with(draft -> draft.secretKey = other);
  }

  S3DriverSettings withBucket(String other) {
    return with(draft -> draft.bucket = other);
  }

  boolean isTls() {
    return endpoint.getScheme().equalsIgnoreCase("https");
  }

  /// Returns whether a body must be hashed, and therefore buffered, before it is sent.
  public boolean keepsBodies() {
    return checksums == Checksums.ALWAYS || (payloads == Payloads.SIGNED && !isTls());
  }

  String withoutSecrets(String text) {
    var clean = text;
    for (var secret : new Secret[] {accessKey, secretKey, sessionToken}) {
      if (secret != null && !secret.reveal().isEmpty()) {
        clean = clean.replace(secret.reveal(), "***");
      }
    }
    return clean;
  }

  private static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new IllegalArgumentException(otherwise);
    }
  }
}
