package io.kintsugi.e2e.support;

import java.net.URI;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.ResponseBytes;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.retries.DefaultRetryStrategy;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/// AWS SDK client for end-to-end tests, with retries disabled.
public final class NodeS3Client implements AutoCloseable {
  public static final String ACCESS_KEY = "kintsugi";
  public static final String SECRET_KEY = "kintsugi-secret";
  private static final StaticCredentialsProvider CREDENTIALS =
      StaticCredentialsProvider.create(AwsBasicCredentials.create(ACCESS_KEY, SECRET_KEY));

  private final S3Client client;

  public NodeS3Client(String url) {
    this(url, CREDENTIALS);
  }

  public NodeS3Client(String url, StaticCredentialsProvider credentials) {
    this(url, credentials, UrlConnectionHttpClient.builder());
  }

  NodeS3Client(
      String url, StaticCredentialsProvider credentials, UrlConnectionHttpClient.Builder http) {
    client =
        S3Client.builder()
            .endpointOverride(URI.create(url))
            .region(Region.US_EAST_1)
            .credentialsProvider(credentials)
            .forcePathStyle(true)
            // The JDK discards the body of an error that is sent instead of 100 Continue.
            .serviceConfiguration(c -> c.expectContinueEnabled(false))
            .httpClientBuilder(http)
            .overrideConfiguration(o -> o.retryStrategy(DefaultRetryStrategy.doNotRetry()))
            .build();
  }

  public static S3Presigner presigner(String url) {
    return presigner(url, CREDENTIALS);
  }

  public static S3Presigner presigner(String url, StaticCredentialsProvider credentials) {
    return S3Presigner.builder()
        .endpointOverride(URI.create(url))
        .region(Region.US_EAST_1)
        .credentialsProvider(credentials)
        .serviceConfiguration(
            software.amazon.awssdk.services.s3.S3Configuration.builder()
                .pathStyleAccessEnabled(true)
                .build())
        .build();
  }

  public S3Client client() {
    return client;
  }

  public void createBucket(String bucket) {
    client.createBucket(b -> b.bucket(bucket));
  }

  public void put(String bucket, String key, byte[] body) {
    client.putObject(b -> b.bucket(bucket).key(key), RequestBody.fromBytes(body));
  }

  public byte[] get(String bucket, String key) {
    ResponseBytes<GetObjectResponse> response =
        client.getObjectAsBytes(b -> b.bucket(bucket).key(key));
    return response.asByteArray();
  }

  /// Returns null if the key does not exist.
  public byte @Nullable [] find(String bucket, String key) {
    try {
      return get(bucket, key);
    } catch (NoSuchKeyException e) {
      return null;
    }
  }

  public static byte[] randomBytes(long seed, int count) {
    var bytes = new byte[count];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  @Override
  public void close() {
    client.close();
  }
}
