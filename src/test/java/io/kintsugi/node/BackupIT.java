package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.CliResult;
import io.kintsugi.driver.ExternalS3Server;
import io.kintsugi.sql.TestPostgres;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Backs up a node with the CLI, deletes its database and recovers it (F11).
@ExtendWith(NodeLogs.class)
@Tag("smoke")
class BackupIT {
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 300_000);

  @TempDir private Path data;
  @TempDir private Path scratch;
  private final Map<String, String> environment = new HashMap<>();

  @Test
  @DisplayName("F11: tokens, keys and origin credentials work after a rebuild and a restore")
  void restoresAfterRebuild() throws Exception {
    recover(false);
  }

  @Test
  @Tag("long")
  void restoreGivesRebuildTheCredentialsOfRemoteOrigins() throws Exception {
    recover(true);
  }

  private void recover(boolean restoreFirst) throws Exception {
    var backup = scratch.resolve("node.backup");
    try (var cloud =
            ExternalS3Server.startS3Proxy(Files.createDirectory(scratch.resolve("cloud")));
        var node = RunningNode.start(data)) {
      environment.put("KINTSUGI_URL", node.httpUrl());
      populate(node, cloud);
      var token = cli("tokens add --user viewer").path("token").asText();
      var key = cli("keys add --user viewer --grant photos=read");
      cli("backup " + backup);
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(backup)))
          .isEqualTo("rw-------");
      assertThat(run("backup " + backup).err()).contains("already exists");
      assertThat(runAs(token, "backup --force " + backup).err()).contains("FORBIDDEN");
      assertThat(runAs(token, "restore " + backup).err()).contains("FORBIDDEN");

      node.terminate();
      TestPostgres.remove(data.resolve("postgres"));
      TestPostgres.installTemplate(data);
      node.restart();
      environment.put("KINTSUGI_URL", node.httpUrl());
      if (restoreFirst) {
        cli("restore " + backup);
        assertThat(cli("rebuild-catalog").at("/rebuild/refused")).isEmpty();
      } else {
        assertThat(cli("rebuild-catalog").at("/rebuild/refused").toString()).contains("cloud");
        cli("restore --dry-run " + backup);
        assertThat(runAs(token, "status").err()).contains("AUTH_ERROR");
        assertThatThrownBy(() -> download(node, key)).isInstanceOf(S3Exception.class);
        cli("restore " + backup);
      }

      assertThat(runAs(token, "status").code()).isZero();
      assertThat(download(node, key)).isEqualTo(CONTENT);
      assertThat(node.rest().get("/api/v1/monitoring/rules/HealStalled").path("threshold").asInt())
          .isEqualTo(9);
      assertThat(cli("audit").toString()).containsSubsequence("restoreBackup", "createBackup");
      await()
          .atMost(Duration.ofMinutes(1))
          .untilAsserted(() -> {
            assertThat(cli("origins show cloud").path("health").asText()).isEqualTo("healthy");
            assertThat(cli("origins show disk-8").path("health").asText()).isEqualTo("unhealthy");
          });
      Files.writeString(backup, Files.readString(backup).replace("created=2", "created=1"));
      assertThat(run("restore " + backup).err()).contains("is damaged", "INVALID_REQUEST");
    }
  }

  private void populate(RunningNode node, ExternalS3Server cloud) throws Exception {
    var secret = Files.writeString(scratch.resolve("secret"), ExternalS3Server.SECRET_KEY);
    var accessKey = Files.writeString(scratch.resolve("access"), ExternalS3Server.ACCESS_KEY);
    cli(
        "origins add cloud s3 endpoint=%s bucket=%s path_style=true --credential-file access_key=%s --credential-file secret_key=%s"
            .formatted(cloud.endpoint(), ExternalS3Server.BUCKET, accessKey, secret));
    cli("buckets add photos --layout 4+2");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put("photos", "one", CONTENT);
    }
    cli("origins force disk-8 unhealthy --for 1h");
    node.rest().patch("/api/v1/monitoring/rules/HealStalled", "{\"threshold\":9}");
    cli("users add viewer --permission monitoring:read");
  }

  private static byte[] download(RunningNode node, JsonNode key) {
    var credentials =
        AwsBasicCredentials.create(
            key.path("access_key").asText(), key.path("secret_key").asText());
    try (var client =
        S3Client.builder()
            .endpointOverride(URI.create(node.s3Url()))
            .region(Region.US_EAST_1)
            .credentialsProvider(StaticCredentialsProvider.create(credentials))
            .forcePathStyle(true)
            .httpClientBuilder(UrlConnectionHttpClient.builder())
            .build()) {
      return client.getObjectAsBytes(request -> request.bucket("photos").key("one")).asByteArray();
    }
  }

  private JsonNode cli(String command) {
    var result = run(command + " --json");
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.json();
  }

  private CliResult run(String command) {
    return CliResult.run(environment, command.split(" ", -1));
  }

  private CliResult runAs(String token, String command) {
    var variables = new HashMap<>(environment);
    variables.put("KINTSUGI_TOKEN", token);
    return CliResult.run(variables, command.split(" ", -1));
  }
}
