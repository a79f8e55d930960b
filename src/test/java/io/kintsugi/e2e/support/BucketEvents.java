package io.kintsugi.e2e.support;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.vertx.core.json.JsonObject;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.services.s3.model.QueueConfiguration;

/// Sets up bucket notifications, and reads what webhooks and listeners receive.
public final class BucketEvents {
  public static final Duration TIMEOUT = Duration.ofSeconds(60);
  public static final String TARGETS = "/api/v1/notifications/targets";
  public static final AwsBasicCredentials ROOT =
      AwsBasicCredentials.create(NodeS3Client.ACCESS_KEY, NodeS3Client.SECRET_KEY);

  private BucketEvents() {}

  /// Adds a target with the bucket's name, and sends the given events of the bucket to it.
  public static void subscribe(
      RunningNode node, String bucket, WebhookReceiver webhook, String... events) throws Exception {
    node.rest()
        .post(
            TARGETS,
            JsonObject.of("name", bucket, "url", webhook.url(), "auth_token", "s3cret").encode());
    var queue =
        QueueConfiguration.builder()
            .queueArn("arn:minio:sqs::" + bucket + ":webhook")
            .eventsWithStrings(events)
            .build();
    try (var store = new NodeS3Client(node.s3Url())) {
      store
          .client()
          .putBucketNotificationConfiguration(
              b -> b.bucket(bucket).notificationConfiguration(c -> c.queueConfigurations(queue)));
    }
  }

  /// Returns the name and key of each accepted event, in order of arrival.
  public static List<String> accepted(WebhookReceiver webhook) {
    return webhook.requests.stream()
        .filter(request -> request.status() == 200)
        .map(request -> describe(request.json()))
        .toList();
  }

  public static void awaitAccepted(WebhookReceiver webhook, String... expected) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(accepted(webhook)).containsExactly(expected));
  }

  private static String describe(JsonObject message) {
    var record = message.getJsonArray("Records").getJsonObject(0);
    return record.getString("eventName").substring("s3:".length())
        + " "
        + objectOf(message).getString("key");
  }

  public static JsonObject objectOf(JsonObject message) {
    return message
        .getJsonArray("Records")
        .getJsonObject(0)
        .getJsonObject("s3")
        .getJsonObject("object");
  }

  /// A request of ListenBucketNotification, or of ListenNotification if the bucket is empty.
  public static final class Listener implements AutoCloseable {
    private final HttpURLConnection connection;
    private @Nullable BufferedReader lines;

    public Listener(RunningNode node, String bucket, AwsBasicCredentials key) throws IOException {
      var uri = URI.create(node.s3Url() + "/" + bucket + "?events=s3%3AObjectCreated%3A%2A&ping=1");
      var signed =
          AwsV4HttpSigner.create()
              .sign(b ->
                  b.identity(key)
                      .request(SdkHttpRequest.builder().method(SdkHttpMethod.GET).uri(uri).build())
                      .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                      .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1"));
      connection = (HttpURLConnection) uri.toURL().openConnection();
      signed
          .request()
          .forEachHeader((name, values) -> connection.setRequestProperty(name, values.getFirst()));
      if (connection.getResponseCode() == 200) {
        lines = new BufferedReader(new InputStreamReader(connection.getInputStream(), UTF_8));
      }
    }

    public int status() throws IOException {
      return connection.getResponseCode();
    }

    /// Returns the name and key of the next event, or null if the stream ends.
    public @Nullable String next() throws IOException {
      for (long pings = 0; pings < TIMEOUT.toSeconds(); pings++) {
        var line = requireNonNull(lines).readLine();
        if (line == null) {
          return null;
        }
        var message = new JsonObject(line);
        if (message.getValue("Records") != null) {
          return describe(message);
        }
      }
      throw new AssertionError("The stream has only pings");
    }

    @Override
    public void close() {
      connection.disconnect();
    }
  }
}
