package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static io.kintsugi.e2e.support.RunningMinio.connect;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.metadata.access.MinioIamFixture;
import io.vertx.core.Vertx;
import io.vertx.core.net.NetServer;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;

/// Follows `docs/how-to/migrate-from-minio.md` from a real MinIO to a node on the same port, while
/// an application keeps writing, and prints how long that could not write.
@ExtendWith(NodeLogs.class)
@Tag("long")
class MinioCutOverIT {
  private static final String PUBLIC_EXCEPT_PRIVATE =
      """
      {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"],
         "Resource": ["arn:aws:s3:::public/*"]},
        {"Effect": "Deny", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"],
         "Resource": ["arn:aws:s3:::public/private/*"]}]}
      """;

  @TempDir private Path work;
  private final Vertx vertx = Vertx.vertx();
  private final List<String> acknowledged = new CopyOnWriteArrayList<>();
  private volatile boolean writing = true;

  @AfterEach
  void stop() {
    writing = false;
    vertx.close().await();
  }

  /// Stands for the port that Docker publishes.
  private NetServer publish(int port, String url) {
    var client = vertx.createNetClient();
    return vertx
        .createNetServer()
        .connectHandler(caller -> {
          caller.pause();
          client
              .connect(URI.create(url).getPort(), "127.0.0.1")
              .onFailure(_ -> caller.close())
              .onSuccess(server -> {
                caller.pipeTo(server);
                server.pipeTo(caller);
              });
        })
        .listen(port, "127.0.0.1")
        .await();
  }

  /// Returns the longest time between two acknowledged writes.
  private Duration write(String url) throws InterruptedException {
    long longestNanos = 0;
    long lastNanos = System.nanoTime();
    try (var app = connect(url, "app")) {
      while (writing) {
        var key = "live/" + acknowledged.size();
        try {
          app.put("uploads", key, key.getBytes(UTF_8));
          acknowledged.add(key);
          longestNanos = Math.max(longestNanos, System.nanoTime() - lastNanos);
          lastNanos = System.nanoTime();
        } catch (SdkException _) {
          // The application tries again.
        }
        Thread.sleep(100);
      }
    }
    return Duration.ofNanos(longestNanos);
  }

  private void awaitWrites() {
    int before = acknowledged.size();
    await().atMost(Duration.ofSeconds(60)).until(() -> acknowledged.size() > before + 5);
  }

  private static String succeed(RunningNode node, String command) {
    var result = RunningMinio.cli(node, command);
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.out();
  }

  private static void fill(RunningMinio minio) throws Exception {
    minio.run(
        "sh $INIT; mc mb s/archive s/open; mc anonymous set download s/open; mc admin user svcacct add s app --access-key leaked --secret-key leaked-secret-key; mc quota set s/archive --size 1KiB;"
            + " mc admin user svcacct add s "
            + ROOT
            + " --access-key rooted --secret-key rooted-secret-key");
    try (var root = connect(minio.url(), ROOT)) {
      root.client().putBucketPolicy(r -> r.bucket("public").policy(PUBLIC_EXCEPT_PRIVATE));
      root.put("public", "private/invoice", new byte[1]);
      root.put("public", "page", "welcome".getBytes(UTF_8));
      // MinIO notices only later that a bucket is over its quota.
      root.put("archive", "one", new byte[1_000]);
      root.put("archive", "two", new byte[1_000]);
      for (var key : List.of("a", "a/b", "a/deep/c", "a/deep/c", "later/b", "tagged")) {
        root.put("uploads", key, key.getBytes(UTF_8));
      }
      root.put("uploads", "large", NodeS3Client.randomBytes(1, 3_000_000));
    }
  }

  @Test
  void applicationContinuesOnTheSamePortWithTheSameKeys() throws Exception {
    int port = RunningMinio.freePort();
    var url = "http://127.0.0.1:" + port;
    var application = new FutureTask<>(() -> write(url));
    try (var minio = new RunningMinio(work)) {
      fill(minio);
      var published = publish(port, minio.url());
      Thread.ofPlatform().daemon().start(application);
      try (var node = RunningMinio.startReplacement(work.resolve("node"), 0)) {
        assertThat(succeed(node, "import start --dry-run " + minio.url()))
            .containsPattern("uploads +3.0 MB +4.5 MB +yes")
            .contains(
                "were not looked for",
                "user app: It does not exist here",
                "key rooted: It does not exist here");

        // A bucket without writers moves first, and its space is freed.
        succeed(node, "import start --users --bucket archive " + minio.url());
        assertThat(RunningMinio.cli(node, "import finish import-2").err())
            .contains("were not looked for", "--accept-risk hidden-objects");
        assertThat(succeed(node, "import finish import-2 --accept-risk hidden-objects"))
            .contains("were not looked for", "The bucket exceeds it");
        minio.run("mc rb --force s/archive");
        assertFinishNeedsHiddenVersions(minio, node);

        succeed(node, "import start --follow --detach " + minio.url());
        var following =
            new FutureTask<>(() -> RunningMinio.cli(node, "import sync --follow import-4"));
        Thread.ofPlatform().daemon().start(following);
        succeed(node, "import hidden import-4 --drive " + minio.drive());
        minio.restart();
        minio.run(
            "mc tag set s/uploads/tagged a=b; echo x | mc pipe s/uploads/later; mc rm s/uploads/a/b; mc admin user svcacct remove s leaked");
        awaitWrites();
        var written = acknowledged.getLast();
        try (var here = connect(node.s3Url(), ROOT)) {
          await().atMost(Duration.ofSeconds(60)).until(() -> here.find("uploads", written) != null);
        }

        published.close().await();
        var report = succeed(node, "import finish --quick import-4");
        assertThat(report)
            .contains(
                "finished",
                "tags or locks of 1",
                "key leaked: It was removed there, and does not work here",
                "has created here: app, rooted",
                "were last looked for",
                "user app: It gains s3:GetObject on open/*")
            .doesNotContain("were not looked for", "loses", "root user", "on public");
        assertThat(following.get().code()).isZero();
      }
      try (var node = RunningMinio.startReplacement(work.resolve("node"), port)) {
        awaitWrites();
        writing = false;
        System.out.printf(
            "The application could not write for %.1f s%n", application.get().toMillis() / 1e3);
        assertMoved(node);
      }
    }
  }

  /// Finishes only once every version of a hidden object is here, also of one that was written
  /// after the search.
  private void assertFinishNeedsHiddenVersions(RunningMinio minio, RunningNode node)
      throws Exception {
    minio.run("mc mb --with-versioning s/reports");
    try (var old = connect(minio.url(), ROOT);
        var here = connect(node.s3Url(), ROOT)) {
      old.put("reports", "report/1", "draft".getBytes(UTF_8));
      old.client().deleteObject(r -> r.bucket("reports").key("report/1"));
      old.put("reports", "report/1", "final".getBytes(UTF_8));
      old.put("reports", "report", new byte[1]);
      succeed(node, "import start --bucket reports " + minio.url());
      var names = Files.writeString(work.resolve("names"), "");
      succeed(node, "import hidden import-3 --names " + names);
      old.put("reports", "late", new byte[1]);
      var outdated = RunningMinio.cli(node, "import finish import-3");
      assertThat(outdated.code()).isOne();
      assertThat(outdated.out()).contains("has been written to since");

      succeed(
          node, "import hidden import-3 --names " + Files.writeString(names, "reports/report/1"));
      assertThat(RunningMinio.cli(node, "import finish import-3").err()).contains("older versions");

      succeed(node, "import hidden import-3 --drive " + minio.drive());
      old.put("reports", "report/2", new byte[2]);
      finishDespiteKeyOfAnotherServer(node, "import-3");
      var copies = here.client().listObjectVersions(r -> r.bucket("reports").prefix("report/"));
      assertThat(copies.versions())
          .extracting(version -> version.key() + " " + version.size())
          .containsExactly("report/1 5", "report/1 5", "report/2 2");
      assertThat(copies.deleteMarkers()).hasSize(1);
      assertThat(here.get("reports", "report/1")).asString(UTF_8).isEqualTo("final");
    }
    minio.run("mc rb --force s/reports");
  }

  private void finishDespiteKeyOfAnotherServer(RunningNode node, String id) throws Exception {
    var files = MinioIamFixture.files();
    files.replaceAll((_, _) -> "{}");
    files.put(
        "iam-assets/users.json",
        "{\"foreign\":{\"secretKey\":\"foreign-secret\",\"status\":\"enabled\"}}");
    succeed(node, "import iam " + Files.write(work.resolve("iam.zip"), MinioIamFixture.zip(files)));

    var refused = RunningMinio.cli(node, "import finish " + id);
    assertThat(refused.code()).isOne();
    assertThat(refused.out()).contains("keys disable foreign");
    succeed(node, "import finish " + id + " --accept-risk wider-access");
    succeed(node, "keys disable foreign");
  }

  private void assertMoved(RunningNode node) throws Exception {
    try (var app = connect(node.s3Url(), "app");
        var rooted = connect(node.s3Url(), "rooted")) {
      for (var key :
          Stream.concat(acknowledged.stream(), Stream.of("a/deep/c", "later/b")).toList()) {
        assertThat(app.get("uploads", key)).asString(UTF_8).isEqualTo(key);
      }
      assertThat(app.find("uploads", "a/b")).isNull();
      assertThat(app.client().listObjectVersions(r -> r.bucket("uploads").prefix("a/")).versions())
          .extracting(version -> version.key())
          .containsExactly("a/b", "a/deep/c", "a/deep/c");
      assertThat(rooted.get("public", "private/invoice")).hasSize(1);
      assertThatThrownBy(() -> app.get("public", "private/invoice")).hasMessageContaining("403");
      assertThat(rooted.get("archive", "two")).hasSize(1_000);
    }
    assertThat(
            RunningMinio.administer(
                work,
                node.s3Url(),
                "curl -s $MINIO_URL/public/private/invoice $MINIO_URL/public/page; mc quota info s/archive; mc tag list s/uploads/tagged; sh $INIT"))
        .contains("AccessDenied", "welcome", "1.0 KiB")
        .containsPattern("a +: b");
    assertThat(
            RunningMinio.administer(
                work,
                node.s3Url(),
                "curl -s %s/api/v1/login/password -H 'Origin: %s' -H 'Content-Type: application/json' -d '{\"user\": \"app\", \"password\": \"app-secret-key\"}'"
                    .formatted(node.httpUrl(), node.httpUrl())))
        .contains("session_key");
  }
}
