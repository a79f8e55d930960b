package io.kintsugi.e2e.s3;

import static io.kintsugi.e2e.support.BucketEvents.ROOT;
import static io.kintsugi.e2e.support.BucketEvents.TARGETS;
import static io.kintsugi.e2e.support.BucketEvents.TIMEOUT;
import static io.kintsugi.e2e.support.BucketEvents.accepted;
import static io.kintsugi.e2e.support.BucketEvents.awaitAccepted;
import static io.kintsugi.e2e.support.BucketEvents.objectOf;
import static io.kintsugi.e2e.support.BucketEvents.subscribe;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.monitoring.AlertsIT;
import io.kintsugi.e2e.support.BucketEvents.Listener;
import io.kintsugi.e2e.support.BucketKind;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.s3.SignedForm;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.FilterRule;
import software.amazon.awssdk.services.s3.model.LambdaFunctionConfiguration;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.NotificationConfiguration;
import software.amazon.awssdk.services.s3.model.QueueConfiguration;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.TopicConfiguration;

/// Tests bucket notifications on a node, from the request to the webhook or listener.
@ExtendWith(NodeLogs.class)
class BucketNotificationsIT {
  private static final String CREATED = "s3:ObjectCreated:*";
  private static final String REMOVED = "s3:ObjectRemoved:*";
  private static final byte[] BODY = "hi".getBytes(UTF_8);

  @TempDir private static Path data;
  private static RunningNode node;
  private static NodeS3Client store;
  private final WebhookReceiver webhook = new WebhookReceiver();

  @BeforeAll
  static void startNode() throws Exception {
    node =
        RunningNode.start(
            data.resolve("node"), "--verticles", AlertsIT.writeFastVerticles(data).toString());
    store = new NodeS3Client(node.s3Url());
    BucketKind.registerFileOrigins(node, data);
  }

  @AfterAll
  static void stopNode() {
    store.close();
    node.close();
  }

  @AfterEach
  void stopWebhook() {
    webhook.close();
  }

  private static CliResult run(String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
  }

  private static String cli(String command) {
    var result = run(command);
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.out();
  }

  private static int send(HttpRequest.Builder request) throws Exception {
    try (var http = HttpClient.newHttpClient()) {
      return http.send(
              request.version(HttpClient.Version.HTTP_1_1).build(), BodyHandlers.discarding())
          .statusCode();
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("smoke")
  void everyKindOfWriteHasItsEventAndRefusedOnesHaveNone(BucketKind kind) throws Exception {
    var bucket = kind.create(node, data, "writes");
    subscribe(node, bucket, webhook, CREATED, REMOVED);
    var s3 = store.client();
    store.put(bucket, "k", BODY);
    assertThatThrownBy(() ->
            s3.putObject(
                b -> b.bucket(bucket).key("k").ifNoneMatch("*"), RequestBody.fromBytes(BODY)))
        .hasMessageContaining("412");
    var form = SignedForm.body(SignedForm.fields(bucket, "k", ""), BODY);
    assertThat(
            send(
                HttpRequest.newBuilder(URI.create(node.s3Url() + "/" + bucket))
                    .header("Content-Type", SignedForm.CONTENT_TYPE)
                    .POST(BodyPublishers.ofByteArray(form))))
        .isEqualTo(204);
    s3.copyObject(b ->
        b.sourceBucket(bucket)
            .sourceKey("k")
            .destinationBucket(bucket)
            .destinationKey("k")
            .metadataDirective("REPLACE"));
    var upload = s3.createMultipartUpload(b -> b.bucket(bucket).key("k")).uploadId();
    var etag =
        s3.uploadPart(
                b -> b.bucket(bucket).key("k").uploadId(upload).partNumber(1),
                RequestBody.fromBytes(BODY))
            .eTag();
    var part = CompletedPart.builder().partNumber(1).eTag(etag).build();
    s3.completeMultipartUpload(
        b -> b.bucket(bucket).key("k").uploadId(upload).multipartUpload(m -> m.parts(part)));
    s3.deleteObject(b -> b.bucket(bucket).key("k"));
    s3.deleteObject(b -> b.bucket(bucket).key("k"));
    var restPath =
        kind == BucketKind.TREE
            ? "/api/v1/trees/%s/content?key=k"
            : "/api/v1/buckets/%s/content?key=k";
    assertThat(
            send(
                HttpRequest.newBuilder(URI.create(node.httpUrl() + restPath.formatted(bucket)))
                    .PUT(BodyPublishers.ofByteArray(BODY))))
        .isBetween(200, 201);

    awaitAccepted(
        webhook,
        "ObjectCreated:Put k",
        "ObjectCreated:Post k",
        "ObjectCreated:Copy k",
        "ObjectCreated:CompleteMultipartUpload k",
        "ObjectRemoved:Delete k",
        "ObjectCreated:Put k");
  }

  @Test
  void eventsOfVersionsDescribeTheirObject() throws Exception {
    var bucket = "versions";
    var key = "d/a b+é";
    var s3 = store.client();
    store.createBucket(bucket);
    s3.putBucketVersioning(b -> b.bucket(bucket).versioningConfiguration(v -> v.status("Enabled")));
    subscribe(
        node, bucket, webhook, CREATED, REMOVED, "s3:ObjectTagging:*", "s3:LifecycleExpiration:*");
    var version =
        s3.putObject(
                b ->
                    b.bucket(bucket)
                        .key(key)
                        .contentType("text/plain")
                        .cacheControl("no-cache")
                        .metadata(Map.of("camera-model", "x"))
                        .serverSideEncryption("AES256"),
                RequestBody.fromBytes(BODY))
            .versionId();
    var tag = software.amazon.awssdk.services.s3.model.Tag.builder().key("a").value("b").build();
    s3.putObjectTagging(b -> b.bucket(bucket).key(key).tagging(t -> t.tagSet(tag)));
    s3.deleteObjectTagging(b -> b.bucket(bucket).key(key));
    var marker = s3.deleteObject(b -> b.bucket(bucket).key(key)).versionId();
    s3.deleteObject(b -> b.bucket(bucket).key(key).versionId(marker));
    var rule =
        LifecycleRule.builder()
            .id("old")
            .status("Enabled")
            .filter(f -> f.prefix("d/"))
            .expiration(e -> e.date(Instant.parse("2020-01-01T00:00:00Z")))
            .build();
    s3.putBucketLifecycleConfiguration(
        b -> b.bucket(bucket).lifecycleConfiguration(c -> c.rules(rule)));
    node.rest().post("/admin/policy/retention/sweep", "");

    awaitAccepted(
        webhook,
        Stream.of(
                "ObjectCreated:Put",
                "ObjectTagging:Put",
                "ObjectTagging:Delete",
                "ObjectRemoved:DeleteMarkerCreated",
                "ObjectRemoved:Delete",
                "LifecycleExpiration:DeleteMarkerCreated")
            .map(name -> name + " d%2Fa+b%2B%C3%A9")
            .toArray(String[]::new));
    var put = webhook.requests.getFirst();
    assertThat(put.headers().getFirst("Authorization")).isEqualTo("Bearer s3cret");
    assertThat(put.json().getString("Key")).isEqualTo(bucket + "/" + key);
    var objects = webhook.requests.stream().map(request -> objectOf(request.json())).toList();
    assertThat(objects.subList(0, 5))
        .map(object -> object.getString("versionId"))
        .containsExactly(version, version, version, marker, marker);
    assertThat(objects)
        .map(object -> object.getString("sequencer"))
        .isSorted()
        .doesNotHaveDuplicates();
    for (var object : objects.subList(0, 3)) {
      assertThat(object.getLong("size")).isEqualTo(BODY.length);
      assertThat(object.getJsonObject("userMetadata").getMap())
          .isEqualTo(
              Map.of(
                  "X-Amz-Meta-Camera-Model",
                  "x",
                  "cache-control",
                  "no-cache",
                  "content-type",
                  "text/plain"));
    }
  }

  @Test
  void configurationIsValidatedReturnedAndFiltersEvents() throws Exception {
    var s3 = store.client();
    store.createBucket("filtered");
    cli("buckets notifications add images --endpoint " + webhook.url() + "/hook?key=hidden");
    var prefix = FilterRule.builder().name("prefix").value("in/").build();
    var suffix = FilterRule.builder().name("suffix").value(".jpg").build();
    var queue =
        QueueConfiguration.builder()
            .id("jpeg")
            .queueArn("arn:minio:sqs::images:webhook")
            .eventsWithStrings(CREATED)
            .filter(f -> f.key(k -> k.filterRules(prefix, suffix)))
            .build();
    var topic =
        TopicConfiguration.builder()
            .topicArn("arn:aws:sns:us-east-1:1:images")
            .eventsWithStrings(REMOVED)
            .build();
    var lambda =
        LambdaFunctionConfiguration.builder()
            .lambdaFunctionArn("arn:aws:lambda:us-east-1:1:function:images")
            .eventsWithStrings("s3:ObjectAccessed:*", "s3:ObjectAcl:Put")
            .build();
    Consumer<NotificationConfiguration.Builder> valid =
        c ->
            c.queueConfigurations(queue)
                .topicConfigurations(topic)
                .lambdaFunctionConfigurations(lambda);
    s3.putBucketNotificationConfiguration(
        b -> b.bucket("filtered").notificationConfiguration(valid));
    for (var invalid :
        List.of(
            queue.copy(q -> q.queueArn("arn:minio:sqs::absent:webhook")),
            queue.copy(q -> q.queueArn(webhook.url())),
            queue.copy(q -> q.eventsWithStrings("s3:Typo")),
            queue.copy(q -> q.eventsWithStrings("s3:ObjectAccessed:*")),
            queue.copy(q -> q.filter(f -> f.key(k -> k.filterRules(prefix, prefix)))))) {
      assertThatThrownBy(() ->
              s3.putBucketNotificationConfiguration(b ->
                  b.bucket("filtered")
                      .notificationConfiguration(c -> c.queueConfigurations(invalid))))
          .isInstanceOfSatisfying(
              S3Exception.class,
              e -> assertThat(e.awsErrorDetails().errorCode()).isEqualTo("InvalidArgument"));
    }
    var stored = s3.getBucketNotificationConfiguration(b -> b.bucket("filtered"));
    assertThat(stored.queueConfigurations()).containsExactly(queue);
    assertThat(stored.topicConfigurations()).containsExactly(topic);
    assertThat(stored.lambdaFunctionConfigurations()).containsExactly(lambda);

    for (var key : List.of("out/a.jpg", "in/a.png", "in/a.jpg")) {
      store.put("filtered", key, BODY);
    }
    await()
        .atMost(TIMEOUT)
        .until(() -> node.rest().get(TARGETS + "/images").path("delivered").asInt() > 0);
    assertThat(accepted(webhook)).containsExactly("ObjectCreated:Put in%2Fa.jpg");
    assertThat(webhook.requests.getFirst().uri()).isEqualTo("/hook?key=hidden");

    assertThat(cli("buckets notifications show images")).doesNotContain("hidden");
    assertThat(run("buckets notifications remove images").err()).contains("rules of filtered");
    cli("buckets notifications unsubscribe filtered images");
    cli("buckets notifications subscribe filtered images --suffix .png");
    assertThat(cli("buckets notifications rules filtered")).contains(".png").doesNotContain(".jpg");
    cli("buckets notifications remove images --force");
    assertThat(
            s3.getBucketNotificationConfiguration(b -> b.bucket("filtered")).queueConfigurations())
        .isEmpty();
  }

  @Test
  void tokenStaysSecretAndMetadataServicesAreRefused() throws Exception {
    store.createBucket("guarded");
    subscribe(node, "guarded", webhook, CREATED);
    cli("buckets notifications test guarded");
    assertThat(webhook.requests.getFirst().json().getString("EventName")).isEqualTo("s3:TestEvent");
    assertThat(node.rest().get(TARGETS).toString()).doesNotContain("s3cret");
    assertThat(run("buckets notifications set guarded --endpoint http://127.0.0.1:1").err())
        .contains("must be given again");
    assertThat(run("buckets notifications add cloud --endpoint http://169.254.169.254/").err())
        .contains("metadata");
    assertThat(run("buckets notifications add guarded --endpoint " + webhook.url()).err())
        .contains("already exists");
    webhook.status = 302;
    assertThat(run("buckets notifications test guarded").err())
        .contains("redirects are not followed");
  }

  @Test
  void deadTargetKeepsItsOldestEventsInOrderRaisesAlertsAndDelaysNoOther() throws Exception {
    node.rest().patch("/api/v1/monitoring/rules/NotificationTargetBehind", "{\"threshold\":0}");
    store.createBucket("dead");
    webhook.status = 503;
    subscribe(node, "dead", webhook, CREATED, REMOVED);
    cli("buckets notifications set dead --max-backlog 3");
    try (var other = new WebhookReceiver()) {
      cli("buckets notifications add alive --endpoint " + other.url());
      cli("buckets notifications subscribe dead alive");
      for (int i = 0; i < 2; i++) {
        store.put("dead", "k", BODY);
        store.client().deleteObject(b -> b.bucket("dead").key("k"));
      }
      await().atMost(TIMEOUT).until(() -> accepted(other).size() == 4);
      cli("buckets notifications remove alive --force");
    }
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          assertThat(cli("alerts list"))
              .contains("not reaching target dead", "events for target dead were dropped");
          assertThat(cli("buckets notifications")).contains("HTTP 503");
        });
    assertThat(node.rest().text("/metrics"))
        .contains("notification_dropped_events{notification_target=\"dead\"} 1");

    webhook.status = 200;
    cli("buckets notifications set dead --max-backlog 100");
    awaitAccepted(webhook, "ObjectCreated:Put k", "ObjectRemoved:Delete k", "ObjectCreated:Put k");

    webhook.status = 400;
    store.put("dead", "refused", BODY);
    await()
        .atMost(TIMEOUT)
        .until(() -> node.rest().get(TARGETS + "/dead").path("dropped").asInt() == 2);
    assertThat(node.rest().get(TARGETS + "/dead").path("pending").asInt()).isZero();
  }

  @Test
  void eventThatTheReceiverFailsOnHoldsUpOnlyItsTenant() throws Exception {
    store.createBucket("poisoned");
    store.createBucket("sound");
    subscribe(node, "poisoned", webhook, CREATED);
    cli("buckets notifications subscribe sound poisoned");
    webhook.failing = body -> body.contains("poisoned/");
    store.put("poisoned", "first", BODY);
    await().atMost(TIMEOUT).until(() -> !webhook.requests.isEmpty());
    store.put("sound", "second", BODY);
    awaitAccepted(webhook, "ObjectCreated:Put second");
    webhook.failing = _ -> false;
    awaitAccepted(webhook, "ObjectCreated:Put second", "ObjectCreated:Put first");
  }

  @Test
  void ownerUsesATargetThroughEitherApiOnlyWhileItIsListed() throws Exception {
    store.createBucket("owned");
    cli("buckets notifications add private --endpoint " + webhook.url());
    node.rest().post("/api/v1/users", "{\"name\":\"owner\"}");
    var grants = "{\"user\":\"owner\",\"grants\":{\"owned\":\"owner\"}}";
    var key = node.rest().post("/api/v1/keys", grants);
    var token = node.rest().post("/api/v1/tokens", grants).path("token").asText();
    var rules = "{\"rules\":[{\"target\":\"private\",\"events\":[\"" + REMOVED + "\"]}]}";
    var throughRest =
        HttpRequest.newBuilder(URI.create(node.httpUrl() + "/api/v1/notifications/buckets/owned"))
            .header("Authorization", "Bearer " + token)
            .header("Content-Type", "application/json")
            .PUT(BodyPublishers.ofString(rules));
    var queue =
        QueueConfiguration.builder()
            .queueArn("arn:minio:sqs::private:webhook")
            .eventsWithStrings(CREATED)
            .build();
    var credentials =
        StaticCredentialsProvider.create(
            AwsBasicCredentials.create(
                key.path("access_key").asText(), key.path("secret_key").asText()));
    Runnable throughS3 =
        () ->
            store
                .client()
                .putBucketNotificationConfiguration(b ->
                    b.bucket("owned")
                        .notificationConfiguration(c -> c.queueConfigurations(queue))
                        .overrideConfiguration(o -> o.credentialsProvider(credentials)));

    assertThatThrownBy(throughS3::run).hasMessageContaining("you may not use it");
    assertThat(send(throughRest)).isEqualTo(400);
    cli("buckets notifications set private --users owner");
    throughS3.run();
    assertThat(send(throughRest)).isEqualTo(200);
    cli("buckets notifications set private --max-backlog 5");
    assertThat(cli("buckets notifications rules owned")).contains("private");
    cli("buckets notifications set private --users=");
    assertThat(cli("buckets notifications rules owned")).contains("no notification rules");
  }

  @Test
  void listenerGetsOnlyWhatItMayListAndEndsWithItsKey() throws Exception {
    for (var bucket : List.of("mine", "hidden", "denied")) {
      store.createBucket(bucket);
    }
    store
        .client()
        .putBucketPolicy(b ->
            b.bucket("denied")
                .policy(
                    """
                    {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:ListBucket",
                                    "Resource": "arn:aws:s3:::denied"}]}
                    """));
    node.rest().post("/api/v1/users", "{\"name\":\"watcher\"}");
    var created =
        node.rest()
            .post(
                "/api/v1/keys",
                "{\"user\":\"watcher\",\"grants\":{\"mine\":\"read\",\"denied\":\"read\"}}");
    var key =
        AwsBasicCredentials.create(
            created.path("access_key").asText(), created.path("secret_key").asText());
    for (var bucket : List.of("hidden", "denied")) {
      try (var refused = new Listener(node, bucket, key)) {
        assertThat(refused.status()).isEqualTo(403);
      }
    }
    store.put("mine", "before", BODY);
    try (var one = new Listener(node, "mine", key);
        var all = new Listener(node, "", key);
        var admin = new Listener(node, "", ROOT)) {
      store.put("hidden", "private", BODY);
      store.put("denied", "private", BODY);
      store.put("mine", "d/a b", BODY);
      assertThat(admin.next()).isEqualTo("ObjectCreated:Put private");
      assertThat(one.next()).isEqualTo("ObjectCreated:Put d/a b");
      assertThat(all.next()).isEqualTo("ObjectCreated:Put d/a b");

      node.rest().delete("/api/v1/keys/" + key.accessKeyId());
      store.put("mine", "after", BODY);
      assertThat(one.next()).isNull();
      assertThat(all.next()).isNull();
    }
  }

  @Test
  @Tag("long")
  void repairAndRestripingCauseNoEvents() throws Exception {
    cli("buckets add repaired --layout 2+1");
    subscribe(node, "repaired", webhook, CREATED, REMOVED);
    store.put("repaired", "k", NodeS3Client.randomBytes(1, 1_000_000));
    cli("buckets set repaired --layout 2+2");
    await().atMost(TIMEOUT).until(() -> cli("buckets explain repaired/k").contains("2+2"));
    node.rest().awaitFullRedundancy();
    store.client().deleteObject(b -> b.bucket("repaired").key("k"));
    awaitAccepted(webhook, "ObjectCreated:Put k", "ObjectRemoved:Delete k");
  }

  @Test
  @Tag("long")
  void mcManagesRulesAndMirrorsAsChangesHappen(@TempDir Path work) throws Exception {
    store.createBucket("source");
    store.put("source", "first", BODY);
    cli("buckets notifications add PRIMARY --endpoint " + webhook.url());
    var arn = "arn:minio:sqs::PRIMARY:webhook";
    assertThat(mc(work, "event", "add", "k/source", arn, "--suffix", ".txt").waitFor()).isZero();
    var listing = mc(work, "event", "ls", "k/source");
    assertThat(new String(listing.getInputStream().readAllBytes(), UTF_8)).contains(arn, ".txt");
    var copy = Files.createDirectory(work.resolve("copy"));
    var mirror = mc(work, "mirror", "--watch", "--remove", "k/source", copy.toString());
    try {
      await().atMost(TIMEOUT).until(() -> Files.exists(copy.resolve("first")));
      store.put("source", "d/a b+.txt", BODY);
      await().atMost(TIMEOUT).until(() -> Files.exists(copy.resolve("d/a b+.txt")));
      store.client().deleteObject(b -> b.bucket("source").key("first"));
      await().atMost(TIMEOUT).until(() -> !Files.exists(copy.resolve("first")));
    } finally {
      mirror.destroyForcibly().waitFor();
    }
    awaitAccepted(webhook, "ObjectCreated:Put d%2Fa+b%2B.txt");
    assertThat(
            mc(
                    work,
                    "event",
                    "rm",
                    "k/source",
                    arn,
                    "--event",
                    "put,delete,get",
                    "--suffix",
                    ".txt")
                .waitFor())
        .isZero();
    assertThat(cli("buckets notifications rules source")).contains("no notification rules");
  }

  /// Runs the `mc` next to the program that `MINIO` names, or else the one on the path.
  private static Process mc(Path work, String... arguments) throws IOException {
    var minio = System.getenv("MINIO");
    var command =
        new ArrayList<>(
            List.of(
                minio == null ? "mc" : Path.of(minio).resolveSibling("mc").toString(),
                "--config-dir",
                work.toString()));
    command.addAll(List.of(arguments));
    var builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder
        .environment()
        .put(
            "MC_HOST_k",
            node.s3Url()
                .replace("://", "://" + ROOT.accessKeyId() + ":" + ROOT.secretAccessKey() + "@"));
    return builder.start();
  }
}
