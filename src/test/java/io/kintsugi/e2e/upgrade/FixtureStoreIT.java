package io.kintsugi.e2e.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.upgrade.FixtureStore.Contents;
import io.kintsugi.e2e.upgrade.FixtureStore.StoredVersion;
import io.kintsugi.tool.extract.ExtractRun;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Reads the stores that releases have written. If this fails, the stored format has changed: make
/// the build read them again, and do not replace an archive.
@ExtendWith(NodeLogs.class)
class FixtureStoreIT {
  @TempDir Path temp;

  static List<Path> archives() throws IOException {
    try (var files = Files.list(FixtureStore.ARCHIVES)) {
      return files.sorted().toList();
    }
  }

  @ParameterizedTest
  @MethodSource("archives")
  @Tag("smoke")
  void extractsEveryVersion(Path archive) throws Exception {
    var store = FixtureStore.unpack(archive, temp.resolve("store"));
    var contents = store.readContents();
    var versions = new ArrayList<>(contents.versions());
    contents.retainedOrNone().forEach(retained -> versions.add(retained.version()));
    assertExtracted(store, store.origins(), versions, "all");

    // That leaves exactly k shards of each striped object.
    var encrypted =
        store.origins().stream()
            .filter(origin -> origin.getFileName().toString().startsWith("encrypted"))
            .toList();
    var spread = versions.stream().filter(version -> version.bucket().equals("spread")).toList();
    assertExtracted(store, encrypted, spread, "encrypted", "--bucket", "spread");

    for (var retained : contents.retainedOrNone()) {
      var version = retained.version();
      assertExtracted(
          store,
          store.origins(),
          List.of(version),
          version.bucket() + "-" + version.key(),
          "--bucket=" + version.bucket(),
          "--prefix=" + version.key(),
          "--at=" + retained.time());
    }
  }

  private void assertExtracted(
      FixtureStore store,
      List<Path> origins,
      List<StoredVersion> expected,
      String target,
      String... selection)
      throws IOException {
    var customerKey = Files.write(temp.resolve("customer.key"), FixtureStore.CUSTOMER_KEY);
    var options = new ArrayList<>(List.of(selection));
    options.addAll(
        List.of(
            "--versions",
            "--key-file=" + store.clusterKey(),
            "--customer-key-file=" + customerKey));
    var run =
        ExtractRun.of(origins, temp.resolve(target), Map.of(), options.toArray(String[]::new))
            .expectExit(0);
    var found = new ArrayList<StoredVersion>();
    for (var entry : run.manifest()) {
      if (!entry.deleteMarker()) {
        // The retained versions were written without versioning; `extract` shows their internal id.
        var id = entry.deleted() == null ? entry.version() : "null";
        var version = new StoredVersion(entry.bucket(), entry.key(), id, (int) entry.size());
        assertContent(version, Files.readAllBytes(run.file(entry)));
        assertThat(entry.etag()).isNotEmpty();
        assertThat(entry.uncertain()).as("%s is missing from the journal", version).isFalse();
        found.add(version);
      }
    }
    assertThat(found).isNotEmpty().containsExactlyInAnyOrderElementsOf(expected);
  }

  @ParameterizedTest
  @MethodSource("archives")
  void recoversEveryVersionUserAndSetting(Path archive) throws Exception {
    var store = FixtureStore.unpack(archive, temp.resolve("store"));
    var contents = store.readContents();
    var toml = new StringBuilder();
    for (var origin : store.origins()) {
      toml.append("[[origins]]\nid = '%s'\npath = '%s'\n".formatted(origin.getFileName(), origin));
    }
    var config = Files.writeString(temp.resolve("kintsugi.toml"), toml).toString();
    var data = temp.resolve("data");
    var digests = new DigestSearch();
    contents.versions().stream()
        .filter(version -> version.key().contains("sse-"))
        .forEach(version -> digests.add(version.key(), version.content()));
    assertThat(digests.findIn(store.origins())).isNotEmpty();
    var recovery =
        RunningNode.recover(data, List.of("--key-file=" + store.clusterKey(), "--config", config));
    assertThat(recovery.exitCode()).as("%s", recovery.lines()).isZero();

    try (var node = RunningNode.start(data, "--config", config, "--verticles", hurriedVerticles());
        var client = new NodeS3Client(node.s3Url())) {
      for (var version : contents.versions()) {
        assertContent(version, read(client, version));
      }
      var expected = new TreeMap<>(contents.inventory());
      // These releases reported the automatic limit as 4.
      expected.replace("policy scan.concurrent_scanners", "4", "auto");
      assertThat(FixtureStore.takeInventory(node)).containsAllEntriesOf(expected);
      assertPolicyDecides(node, contents);
      if (archive.endsWith("1.0.0-rc.3.zip")) {
        assertDigestsDisappear(store, node, client, digests);
        new NodeDatabase(data).execute("CHECKPOINT");
        await()
            .atMost(Duration.ofMinutes(1))
            .ignoreExceptions()
            .untilAsserted(
                () -> assertThat(digests.findIn(List.of(data.resolve("postgres")))).isEmpty());
      }
      for (var retained : contents.retainedOrNone()) {
        var version = retained.version();
        FixtureStore.cli(
            node, "buckets restore %s --to %s".formatted(version.bucket(), retained.time()));
        assertContent(version, read(client, version));
      }
      assertThat(node.rest().deepScanIssues()).isEmpty();
      FixtureStore.cli(node, "backup restore " + store.backup());
    }
  }

  private String hurriedVerticles() throws IOException {
    var config = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    Map.of(
            "catalog", JsonObject.of("graceMillis", 1_000),
            "gc", JsonObject.of("periodMillis", 500),
            "journal", JsonObject.of("snapshotBytes", 16 << 20, "maintenanceMillis", 1_000))
        .forEach((name, tuning) ->
            config.getJsonObject("verticles").getJsonObject(name).put("config", tuning));
    return Files.writeString(temp.resolve("verticles.json"), config.encode()).toString();
  }

  /// The release wrote the digests of encrypted objects in the clear. What replaces its files must
  /// still restore the same ETags and checksums.
  private static void assertDigestsDisappear(
      FixtureStore store, RunningNode node, NodeS3Client client, DigestSearch digests)
      throws Exception {
    await()
        .atMost(Duration.ofMinutes(2))
        .pollInterval(Duration.ofSeconds(1))
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(digests.findIn(store.origins())).isEmpty());

    var pin = "482193".getBytes(UTF_8);
    var s3 = client.client();
    s3.putObject(
        b -> b.bucket("spread").key("pin").serverSideEncryption("AES256"),
        RequestBody.fromBytes(pin));
    s3.putObjectTagging(b -> b.bucket("spread").key("pin").tagging(t -> t.tagSet(List.of())));
    var uploadId =
        s3.createMultipartUpload(b -> b.bucket("spread").key("open").serverSideEncryption("AES256"))
            .uploadId();
    s3.uploadPart(
        b -> b.bucket("spread").key("open").uploadId(uploadId).partNumber(1),
        RequestBody.fromBytes(pin));
    digests.add("pin", pin);
    var before = FixtureStore.takeInventory(node);
    before.keySet().removeIf(name -> !name.startsWith("spread"));

    FixtureStore.cli(node, "rebuild-catalog --from-empty");
    assertThat(FixtureStore.takeInventory(node)).containsAllEntriesOf(before);
    await()
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(digests.findIn(store.origins())).isEmpty());
  }

  private static void assertPolicyDecides(RunningNode node, Contents contents) {
    var key = AwsBasicCredentials.create(contents.accessKey(), contents.secretKey());
    try (var user = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(key))) {
      assertThat(user.get("large", "segments")).isNotEmpty();
      assertThatThrownBy(() -> user.get("versions", "document"))
          .isInstanceOfSatisfying(
              S3Exception.class,
              e -> assertThat(e.awsErrorDetails().errorCode()).isEqualTo("AccessDenied"));
    }
  }

  private static byte[] read(NodeS3Client client, StoredVersion version) {
    return client
        .client()
        .getObjectAsBytes(b ->
            b.bucket(version.bucket())
                .key(version.key())
                .versionId(version.id())
                .overrideConfiguration(FixtureStore.headersFor(version.key())))
        .asByteArray();
  }

  private static void assertContent(StoredVersion version, byte[] actual) {
    assertThat(Arrays.mismatch(actual, version.content()))
        .as("first wrong byte of %s", version)
        .isEqualTo(-1);
  }
}
