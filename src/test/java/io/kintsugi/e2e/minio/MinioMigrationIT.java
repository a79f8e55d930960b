package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static io.kintsugi.e2e.support.RunningMinio.connect;
import static io.kintsugi.e2e.support.RunningMinio.secretOf;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Replaces a real MinIO, after which its clients continue with only the endpoint changed (F6).
/// Needs `minio`, MinIO's client and `restic` on the PATH.
@ExtendWith(NodeLogs.class)
@Tag("long")
class MinioMigrationIT {

  private static final List<String> BUCKETS = List.of("backups", "photos", "records", "site");

  @TempDir private Path work;
  private RunningMinio minio;

  @BeforeEach
  void startMinio() throws IOException {
    minio = new RunningMinio(work);
  }

  @AfterEach
  void stopMinio() {
    minio.close();
  }

  private void mc(String command) throws Exception {
    minio.run("mc " + command.replaceAll(" old\\b", " s"));
  }

  private String restic(String url, String command) throws Exception {
    return new CommandRunner(work)
        .withEnv("AWS_ACCESS_KEY_ID", "backup")
        .withEnv("AWS_SECRET_ACCESS_KEY", secretOf("backup"))
        .withEnv("RESTIC_PASSWORD", "restic")
        .withEnv("RESTIC_REPOSITORY", "s3:" + url + "/backups")
        .runChecked("sh", "-c", "cd \"$0\" && restic --no-cache " + command, work.toString());
  }

  private void addUser(String name, String actions, String bucket) throws Exception {
    Files.writeString(
        work.resolve(name + ".json"),
        """
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": [%s],
          "Resource": ["arn:aws:s3:::%s", "arn:aws:s3:::%s/*"]}]}
        """
            .formatted(actions, bucket, bucket));
    mc("admin user add old " + name + " " + secretOf(name));
    mc("admin policy create old %s %s.json".formatted(name, name));
    mc("admin policy attach old %s --user %s".formatted(name, name));
  }

  private void fillMinio(NodeS3Client old) throws Exception {
    mc("mb old/backups old/photos old/site");
    mc("mb --with-lock old/records");
    addUser("backup", "\"s3:*\"", "backups");
    addUser("gallery", "\"s3:*\"", "photos");
    addUser("auditor", "\"s3:GetObject\", \"s3:GetObjectVersion\", \"s3:ListBucket\"", "records");
    old.put("photos", "cat ü+1.jpg", NodeS3Client.randomBytes(1, 1_000));
    mc("version enable old/photos");
    old.put("photos", "cat ü+1.jpg", NodeS3Client.randomBytes(2, 300_000));
    old.client().deleteObject(r -> r.bucket("photos").key("cat ü+1.jpg"));
    old.put("photos", "cat ü+1.jpg", NodeS3Client.randomBytes(3, 0));
    old.put("photos", "album/", new byte[0]);
    Files.createDirectory(work.resolve("files"));
    Files.write(work.resolve("files/video"), NodeS3Client.randomBytes(4, 20 << 20));
    mc("cp --attr camera=old --tags team=blue files/video old/photos/video");
    mc("cp --checksum CRC32C files/video old/photos/summed");
    mc("ilm rule add --noncurrent-expire-days 30 old/photos");
    mc("tag set old/photos 'a=1&b=2'");
    mc("encrypt set sse-s3 old/site");
    mc("anonymous set download old/site");
    mc("cp files/video old/site/video");
    old.put("site", "index.html", "hello".getBytes(UTF_8));
    old.put("records", "unlocked", new byte[10]);
    mc("retention set --default compliance 30d old/records");
    old.put("records", "contract", new byte[20]);
    restic(minio.url(), "init");
    restic(minio.url(), "backup files");
  }

  private static List<String> describe(NodeS3Client store, String bucket) {
    var lines = new ArrayList<String>();
    var s3 = store.client();
    for (var page : s3.listObjectVersionsPaginator(r -> r.bucket(bucket))) {
      page.deleteMarkers()
          .forEach(m ->
              lines.add(
                  List.of(m.key(), m.versionId(), m.lastModified(), m.isLatest()).toString()));
      for (var v : page.versions()) {
        var read = s3.getObjectAsBytes(r -> r.bucket(bucket).key(v.key()).versionId(v.versionId()));
        var head = read.response();
        lines.add(
            Arrays.asList(
                    v.key(),
                    v.versionId(),
                    v.lastModified(),
                    v.isLatest(),
                    v.eTag(),
                    Arrays.hashCode(read.asByteArray()),
                    head.contentType(),
                    new TreeMap<>(head.metadata()),
                    head.tagCount(),
                    head.objectLockMode(),
                    head.objectLockRetainUntilDate(),
                    head.objectLockLegalHoldStatus(),
                    head.serverSideEncryption())
                .toString());
      }
    }
    return lines;
  }

  private static String cli(RunningNode node, String command) {
    var environment =
        Map.of(
            "KINTSUGI_URL", node.httpUrl(),
            "KINTSUGI_SOURCE_ACCESS_KEY", ROOT,
            "KINTSUGI_SOURCE_SECRET_KEY", secretOf(ROOT));
    var result = CliResult.run(environment, command.split(" ", -1));
    System.out.println("$ kintsugi " + command + "\n" + result.out());
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.out();
  }

  @Test
  void clientsContinueWithOnlyTheEndpointChanged() throws Exception {
    try (var node = RunningNode.start(Files.createDirectory(work.resolve("node")));
        var old = connect(minio.url(), ROOT);
        var admin = new NodeS3Client(node.s3Url())) {
      fillMinio(old);
      cli(node, "import start --dry-run " + minio.url());
      cli(node, "import start " + minio.url());
      // The applications keep working.
      mc("legalhold set old/records/contract");
      mc("retention set governance 5d old/records/unlocked");
      mc("tag set old/photos/video team=red");
      mc("rm old/photos/summed");
      old.client().deleteObject(r -> r.bucket("photos").key("cat ü+1.jpg").versionId("null"));
      old.put("site", "index.html", "welcome".getBytes(UTF_8));
      assertThat(cli(node, "import sync import-2")).contains("copied 2", "deleted 1");
      assertThat(cli(node, "import finish import-2 --accept-risk hidden-objects"))
          .contains("finished", "tags or locks of 3");
      mc("admin cluster iam export old");
      cli(node, "import iam " + work.resolve("s-iam-info.zip"));
      for (var bucket : BUCKETS) {
        assertThat(describe(admin, bucket)).containsExactlyElementsOf(describe(old, bucket));
      }
      assertThat(admin.client().getBucketLifecycleConfiguration(r -> r.bucket("photos")).rules())
          .hasSize(1);
      var video = old.client().headObject(r -> r.bucket("photos").key("video")).versionId();
      var contract = old.client().headObject(r -> r.bucket("records").key("contract")).versionId();
      stopMinio();

      try (var page = URI.create(node.s3Url() + "/site/index.html").toURL().openStream()) {
        assertThat(page).hasContent("welcome");
      }
      assertThatThrownBy(() ->
              admin
                  .client()
                  .deleteObject(r -> r.bucket("records").key("contract").versionId(contract)))
          .isInstanceOf(S3Exception.class);
      try (var gallery = connect(node.s3Url(), "gallery");
          var auditor = connect(node.s3Url(), "auditor")) {
        gallery.client().deleteObject(r -> r.bucket("photos").key("video").versionId(video));
        assertThat(gallery.find("photos", "video")).isNull();
        assertThatThrownBy(() -> gallery.get("records", "contract")).hasMessageContaining("403");
        auditor.client().headObject(r -> r.bucket("records").key("contract").versionId(contract));
        assertThatThrownBy(() -> auditor.put("records", "new", new byte[1]))
            .hasMessageContaining("403");
      }
      assertThat(restic(node.s3Url(), "backup files")).contains("using parent snapshot");
      restic(node.s3Url(), "check --read-data");
      restic(node.s3Url(), "restore latest --target restored");
      assertThat(work.resolve("restored/files/video"))
          .hasSameBinaryContentAs(work.resolve("files/video"));
    }
  }
}
