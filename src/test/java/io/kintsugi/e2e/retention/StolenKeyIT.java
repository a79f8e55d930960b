package io.kintsugi.e2e.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.ExternalS3Clients;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.services.s3.model.BucketVersioningStatus;

/// Destroys a real restic repository with its application's key, and gets it back with one restore,
/// although a disk and the data directory are lost as well.
@ExtendWith(NodeLogs.class)
@Tag("long")
class StolenKeyIT {
  private static final String BUCKET = "backups";
  private static final List<String> DISKS = List.of("a", "b", "c", "d");

  @TempDir private Path directory;

  @Test
  void resticRepositoryIsIntactAfterOneRestore() throws Exception {
    var source = Files.createDirectory(directory.resolve("source"));
    Files.write(source.resolve("photos.tar"), NodeS3Client.randomBytes(1, 20 << 20));
    try (var node = RunningNode.start(directory.resolve("data"), "--config", writeConfig())) {
      cli(node, "buckets add backups --soft-delete 7d");
      cli(node, "users add restic");
      var stolen = addKey(node);
      var clients = new ExternalS3Clients(node, directory).withResticKey(stolen);
      clients.restic("init");
      clients.restic("backup", source.toString());
      var beforeAttack = SoftDeleteAdmin.now();

      int objects = attack(node, stolen);
      collectGarbage(node);
      loseDiskAndDataDirectory(node);
      cli(node, "keys remove " + stolen.accessKeyId());
      var restore = cli(node, "buckets restore backups --to " + beforeAttack);

      assertThat(restore.at("/counts/returned").asInt()).as("%s", restore).isEqualTo(objects);
      assertThat(clients.withResticKey(addKey(node)).restic("check", "--read-data"))
          .contains("1 / 1 snapshots", "no errors were found");
    }
  }

  private String writeConfig() throws Exception {
    var lines = new ArrayList<>(List.of("[gc]", "grace = '1s'"));
    for (var id : DISKS) {
      var path = Files.createDirectory(directory.resolve(id));
      lines.addAll(List.of("[[origins]]", "id = '" + id + "'", "path = '" + path + "'"));
    }
    return Files.write(directory.resolve("kintsugi.toml"), lines).toString();
  }

  private static AwsBasicCredentials addKey(RunningNode node) {
    var key = cli(node, "keys add --user restic --grant backups=owner");
    return AwsBasicCredentials.create(
        key.path("access_key").asText(), key.path("secret_key").asText());
  }

  /// Overwrites each object without and with versioning, and deletes every version and the bucket.
  /// Returns the number of objects.
  private static int attack(RunningNode node, AwsBasicCredentials key) {
    try (var store = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(key))) {
      var s3 = store.client();
      var junk = NodeS3Client.randomBytes(2, 200_000);
      var objects = s3.listObjectsV2(request -> request.bucket(BUCKET)).contents();
      objects.forEach(object -> store.put(BUCKET, object.key(), junk));
      s3.putBucketVersioning(request ->
          request
              .bucket(BUCKET)
              .versioningConfiguration(config -> config.status(BucketVersioningStatus.ENABLED)));
      objects.forEach(object -> store.put(BUCKET, object.key(), junk));
      for (var version : s3.listObjectVersions(request -> request.bucket(BUCKET)).versions()) {
        s3.deleteObject(
            request -> request.bucket(BUCKET).key(version.key()).versionId(version.versionId()));
      }
      s3.deleteBucket(request -> request.bucket(BUCKET));
      assertThat(s3.listBuckets().buckets()).isEmpty();
      return objects.size();
    }
  }

  /// Leaves nothing that only the grace period has kept.
  private static void collectGarbage(RunningNode node) {
    await("GC complete")
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> {
          node.rest().post("/api/v1/gc/run", "{}");
          assertThat(
                  new NodeDatabase(node.data())
                      .query("SELECT write_id FROM segment WHERE NOT live"))
              .isEmpty();
        });
  }

  private void loseDiskAndDataDirectory(RunningNode node) throws Exception {
    node.killJvm();
    node.killPostgres();
    var key = Files.copy(node.data().resolve("cluster.key"), directory.resolve("cluster.key"));
    new CommandRunner(directory).runChecked("rm", "-r", "data", DISKS.getFirst());
    Files.createDirectory(directory.resolve(DISKS.getFirst()));
    var arguments = new ArrayList<>(List.of("--key-file", key.toString()));
    DISKS.stream().skip(1).forEach(id -> arguments.add(directory.resolve(id).toString()));
    var result = RunningNode.recover(node.data(), arguments);
    assertThat(result.exitCode()).as("%s", result).isZero();
    assertThat(String.join("\n", result.lines())).containsPattern("Retained versions +[1-9]");
    node.restart();
  }

  private static JsonNode cli(RunningNode node, String command) {
    var result =
        CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), (command + " --json").split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.json();
  }
}
