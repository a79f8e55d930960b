package io.kintsugi.storage.importer.source;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.common.s3client.S3HttpClient;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Secret;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.net.URI;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Creates the clients for a source, and encrypts its credentials.
public final class SourceConnector {
  private static final Pattern PRINTABLE = Pattern.compile("[\\x20-\\x7e]+");

  private final Context context;
  private final InstantSource clock;
  private final KeyRing keys;
  private final Duration timeout;

  public SourceConnector(Context context, InstantSource clock, KeyRing keys, Duration timeout) {
    this.context = context;
    this.clock = clock;
    this.keys = keys;
    this.timeout = timeout;
  }

  /// The ciphertext is bound to the endpoint, so that no other server can receive the credentials.
  public String encrypt(String id, ImportSource source, SourceCredentials credentials) {
    return SecretCipher.wrap(keys, purpose(id, source), JsonCodec.encode(credentials));
  }

  public SourceCredentials decrypt(ImportRow row) {
    try {
      var text = requireNonNullElse(row.credentials(), "");
      return JsonCodec.decode(
          SecretCipher.unwrap(keys, purpose(row.id(), row.source()), text),
          SourceCredentials.class);
    } catch (IllegalArgumentException e) {
      throw KintsugiException.of(
              FailureCode.AUTH_ERROR, "Cannot decrypt the source's credentials. Set them again.")
          .withCause(e);
    }
  }

  private static String purpose(String id, ImportSource source) {
    return "import/" + id + "/" + source.endpoint();
  }

  /// Returns the sorted names of the buckets to import.
  public Future<List<String>> listBuckets(
      RuntimeEnvironment env, ImportSource source, SourceCredentials credentials) {
    if (!source.buckets().isEmpty()) {
      return Future.succeededFuture(source.buckets().stream().distinct().sorted().toList());
    }
    return listIdentities(env, source, credentials).map(found -> List.copyOf(found.keySet()));
  }

  /// Returns false if no connection succeeds, or if a proxy reports that.
  public Future<Boolean> isReachable(ImportRow row) {
    var server = openServer(row.source(), decrypt(row));
    return server
        .send(S3ClientRequest.head(""), 0)
        .map(response -> response.status() != 502 && response.status() != 504)
        .otherwise(false)
        .andThen(_ -> server.close());
  }

  /// Returns whether the source shows the uploads that it is receiving.
  public Future<Boolean> showsRunningUploads(ImportRow row) {
    var server = openServer(row.source(), decrypt(row));
    return new RunningUploads(server, clock).areVisible().andThen(_ -> server.close());
  }

  /// Returns the creation times of all buckets that the key may list, sorted by name. S3 has
  /// nothing else that tells a bucket from an earlier one of its name.
  public Future<Map<String, String>> listIdentities(
      RuntimeEnvironment env, ImportSource source, SourceCredentials credentials) {
    var server = openServer(source, credentials);
    return server
        .send(S3ClientRequest.get(""), S3HttpClient.MAX_LISTING_BYTES)
        .map(server::requireSuccess)
        .compose(response -> env.compute(() -> SourceDocuments.buckets(response.body())))
        .andThen(_ -> server.close());
  }

  public SourceClient openServer(ImportSource source, SourceCredentials credentials) {
    var settings = settings(source, credentials, "-");
    return new SourceClient(S3HttpClient.forServer(context, settings, clock), settings);
  }

  /// Throws INVALID_REQUEST if the source or the name is not valid.
  public SourceBucket open(
      RuntimeEnvironment env, ImportSource source, SourceCredentials credentials, String bucket) {
    var settings = settings(source, credentials, bucket);
    return new SourceBucket(
        env,
        new SourceClient(S3HttpClient.forBucket(context, settings, clock), settings),
        source.prefix());
  }

  private S3DriverSettings settings(
      ImportSource source, SourceCredentials credentials, String bucket) {
    var token = credentials.sessionToken();
    // The HTTP client would quote an invalid header in its error.
    if (!Stream.of(credentials.accessKey(), requireNonNullElse(token, "-"), source.region())
            .allMatch(PRINTABLE.asMatchPredicate())
        || credentials.secretKey().isEmpty()) {
      throw invalid("the region and the credentials must be printable text");
    }
    if (bucket.startsWith(".")) {
      throw invalid("a bucket name must not start with a dot");
    }
    try {
      var certificates = source.caCertificates();
      return new S3DriverSettings(
          parseEndpoint(source.endpoint()),
          source.region(),
          bucket,
          "",
          new Secret(credentials.accessKey()),
          new Secret(credentials.secretKey()),
          token == null ? null : new Secret(token),
          source.pathStyle(),
          certificates == null ? null : S3DriverSettings.trustText(certificates),
          S3DriverSettings.PayloadSigning.UNSIGNED,
          S3DriverSettings.ChecksumMode.WHEN_REQUIRED,
          S3DriverSettings.DEFAULT_MULTIPART_BYTES,
          S3DriverSettings.DEFAULT_PART_BYTES,
          /* quotaBytes= */ 0,
          timeout);
    } catch (IllegalArgumentException e) {
      throw invalid(String.valueOf(e.getMessage())).withCause(e);
    }
  }

  /// Errors do not quote the text, because it may contain credentials.
  public static URI parseEndpoint(String text) {
    URI uri;
    try {
      uri = URI.create(text);
    } catch (IllegalArgumentException _) {
      throw invalid("endpoint must be a URL such as http://minio:9000");
    }
    if (uri.getRawQuery() != null || uri.getRawFragment() != null || uri.getPort() > 65_535) {
      throw invalid("endpoint must consist of a scheme, a host and a port");
    }
    return uri;
  }

  private static KintsugiException invalid(String problem) {
    return KintsugiException.invalid("Cannot use the source: " + problem);
  }
}
