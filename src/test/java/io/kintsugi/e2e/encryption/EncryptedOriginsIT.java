package io.kintsugi.e2e.encryption;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.e2e.support.ExpectedCredentials;
import io.kintsugi.e2e.support.ExpectedVersions;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RotationClient;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.e2e.support.StoredText;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;

/// Stores marked names, metadata and content on an SMB share, an SFTP server and an S3 server, and
/// searches everything there for the marks. Then retires the cluster key, and restores the store
/// from those origins with the new one.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
class EncryptedOriginsIT {
  private static final String MARK = "strictly-private";
  private static final String BUCKET = MARK + "-bucket";
  private static final String LAYOUT = "{\"layout\":{\"k\":%d,\"m\":%d}}";
  private static final int PART_BYTES = 5 << 20;

  @TempDir private Path temp;
  private final Map<String, byte[]> objects = new LinkedHashMap<>();

  @Test
  void serversLearnNothingAndOnlyTheNewKeyRestoresTheStoreFromThem() throws Exception {
    var data = directory("data");
    var config = temp.resolve("kintsugi.toml");
    var oldKey = temp.resolve("old.key");
    var newKey = temp.resolve("new.key");
    try (var samba = SambaServer.start(directory("smb"));
        var ssh = SshServer.start(directory("ssh"));
        var cloud = ExternalS3Server.startS3Proxy(directory("s3"))) {
      var roots =
          List.of(
              Files.createDirectory(samba.data().resolve("pool")),
              Files.createDirectory(ssh.data().resolve("pool")),
              cloud.bucketDirectory().resolve("pool"),
              cloud.bucketDirectory().resolve("second"));
      Files.writeString(config, "[gc]\ngrace = '1s'\n" + disk("a") + disk("b"));
      try (var node = RunningNode.start(data, "--config", config.toString());
          var store = new NodeS3Client(node.s3Url())) {
        node.rest().put("/api/v1/buckets/" + BUCKET, LAYOUT.formatted(1, 1));
        write(store, "before");
        addOrigins(node, samba, ssh, cloud);
        node.rest().put("/api/v1/buckets/" + BUCKET, LAYOUT.formatted(3, 3));
        write(store, "after");
        var database = new NodeDatabase(data);
        awaitSpread(database);

        assertThat(findMarks(List.of(temp.resolve("a")))).as("the search works").isNotEmpty();
        assertThat(findMarks(roots)).isEmpty();

        Files.copy(data.resolve("cluster.key"), oldKey);
        rotateAndRetire(node, store, database, newKey);
        awaitSpread(database);
        assertThat(findMarks(roots)).isEmpty();
        assertRepairsSwappedAndTruncatedFiles(node, roots.getFirst());
        assertAllReadable(store);
        node.killJvmAndPostgres();
      }
      assertExtractNeedsTheNewKey(roots, oldKey, newKey);

      for (var lost : List.of(data, temp.resolve("a"), temp.resolve("b"))) {
        OwnerOnlyFiles.deleteRecursively(lost);
      }
      Files.writeString(
          config,
          "[[origins]]\nid = 'nas'\nkind = 'smb'\nhost = '127.0.0.1'\nport = %d\nshare = 'data'\npath = 'pool'\nuser = '%s'\npassword_file = '%s'\n"
              .formatted(
                  samba.port(),
                  SshServer.USER,
                  Files.writeString(temp.resolve("password"), SambaServer.PASSWORD)));
      var recovery =
          RunningNode.recover(
              data, List.of("--key-file", newKey.toString(), "--config", config.toString()));
      assertThat(recovery.exitCode()).as("%s", recovery.lines()).isZero();
      try (var node = RunningNode.start(data, "--config", config.toString());
          var store = new NodeS3Client(node.s3Url())) {
        await().ignoreExceptions().untilAsserted(() -> assertAllReadable(store));
      }
    }
  }

  private Path directory(String name) throws IOException {
    return Files.createDirectories(temp.resolve(name));
  }

  private String disk(String id) throws IOException {
    return "[[origins]]\nid = '%s'\npath = '%s'\n".formatted(id, directory(id));
  }

  private static void addOrigins(
      RunningNode node, SambaServer samba, SshServer ssh, ExternalS3Server cloud) throws Exception {
    var share =
        JsonObject.of(
                "id",
                "nas",
                "kind",
                "smb",
                "host",
                "127.0.0.1",
                "port",
                samba.port(),
                "share",
                "data")
            .put("path", "pool")
            .put("user", SshServer.USER)
            .put("credentials", JsonObject.of("password", SambaServer.PASSWORD));
    var box =
        JsonObject.of("id", "box", "kind", "sftp", "host", "127.0.0.1", "port", ssh.port())
            .put("user", SshServer.USER)
            .put("path", ssh.data().resolve("pool").toString())
            .put(
                "credentials",
                JsonObject.of(
                    "private_key",
                    Files.readString(ssh.file("user")),
                    "host_keys",
                    Files.readString(ssh.file("known_hosts"))));
    var bucket =
        JsonObject.of("id", "cloud", "kind", "s3", "endpoint", cloud.endpoint().toString())
            .put("bucket", ExternalS3Server.BUCKET)
            .put("prefix", "pool")
            .put(
                "credentials",
                JsonObject.of(
                    "access_key",
                    ExternalS3Server.ACCESS_KEY,
                    "secret_key",
                    ExternalS3Server.SECRET_KEY));
    // A rebuild tolerates a failed search of one origin, but not of two.
    var second = bucket.copy().put("id", "cloud-2").put("prefix", "second");
    for (var origin : List.of(share, box, bucket, second)) {
      assertThat(node.rest().post("/api/v1/origins", origin.encode()).path("encrypted").asBoolean())
          .isTrue();
    }
  }

  private static byte[] marked(int sizeBytes) {
    return Arrays.copyOf(MARK.repeat(sizeBytes / MARK.length() + 1).getBytes(UTF_8), sizeBytes);
  }

  private void write(NodeS3Client store, String phase) {
    var s3 = store.client();
    for (int size : List.of(1_001, 700_003)) {
      for (var encryption : Arrays.asList(null, "AES256")) {
        var key = String.join("/", MARK, phase, size + "-" + encryption);
        objects.put(key, marked(size));
        s3.putObject(
            put ->
                put.bucket(BUCKET)
                    .key(key)
                    .metadata(Map.of(MARK, MARK))
                    .tagging(MARK + "=" + MARK)
                    .serverSideEncryption(encryption),
            RequestBody.fromBytes(marked(size)));
      }
    }
    var key = MARK + "/" + phase + "/multipart";
    complete(store, key, beginUpload(store, key));
  }

  private record OpenUpload(String id, CompletedPart first) {}

  private static OpenUpload beginUpload(NodeS3Client store, String key) {
    var id =
        store
            .client()
            .createMultipartUpload(upload ->
                upload
                    .bucket(BUCKET)
                    .key(key)
                    .serverSideEncryption(key.contains("before") ? null : "AES256"))
            .uploadId();
    return new OpenUpload(id, uploadPart(store, key, id, 1, PART_BYTES));
  }

  private static CompletedPart uploadPart(
      NodeS3Client store, String key, String id, int number, int size) {
    var response =
        store
            .client()
            .uploadPart(
                part -> part.bucket(BUCKET).key(key).uploadId(id).partNumber(number),
                RequestBody.fromBytes(marked(size)));
    return CompletedPart.builder().partNumber(number).eTag(response.eTag()).build();
  }

  private void complete(NodeS3Client store, String key, OpenUpload upload) {
    var last = uploadPart(store, key, upload.id(), 2, 999);
    store
        .client()
        .completeMultipartUpload(complete ->
            complete
                .bucket(BUCKET)
                .key(key)
                .uploadId(upload.id())
                .multipartUpload(parts -> parts.parts(upload.first(), last)));
    objects.put(key, marked(PART_BYTES + 999));
  }

  /// Waits until the objects from before the origins were added have reached them too.
  private static void awaitSpread(NodeDatabase database) {
    var unfinished =
        "SELECT write_id FROM segment JOIN location USING (write_id) WHERE live AND (m < 3 OR state <> 'durable')";
    await()
        .atMost(Duration.ofMinutes(2))
        .untilAsserted(() -> assertThat(database.query(unfinished)).isEmpty());
  }

  private static List<Path> listFiles(Path root) throws IOException {
    try (var files = Files.walk(root)) {
      return files.filter(Files::isRegularFile).sorted().toList();
    } catch (UncheckedIOException _) {
      // The node has removed a file meanwhile.
      return listFiles(root);
    }
  }

  /// Also looks for the magic numbers of the records, and within compressed ones.
  private static List<Path> findMarks(List<Path> roots) throws IOException {
    var found = new ArrayList<Path>();
    for (var root : roots) {
      assertThat(listFiles(root))
          .anyMatch(file -> StoragePaths.parse(root.relativize(file).toString()).isPresent());
      for (var file : listFiles(root)) {
        try {
          var text = file + StoredText.read(file);
          if (text.contains(MARK) || text.contains("KTSG")) {
            found.add(file);
          }
        } catch (NoSuchFileException _) {
          // It has been collected.
        }
      }
    }
    return found;
  }

  private void rotateAndRetire(
      RunningNode node, NodeS3Client store, NodeDatabase database, Path newKey) throws Exception {
    var rotation = new RotationClient(node);
    store.createBucket(ExpectedVersions.BUCKET);
    var credentials = new ExpectedCredentials();
    for (int i = 0; i < 3; i++) {
      credentials.change(node, new Random(i));
    }
    var oldGeneration =
        database.query("SELECT substr(wrapped, 4, 8) FROM origin_secret").getFirst();
    var upload = beginUpload(store, MARK + "/open");
    assertThat(rotation.run("retire").err()).contains("no old key generation");

    rotation.rotate(newKey);
    assertThat(rotation.confirm(temp.resolve("old.key")).err())
        .contains("copy of the new cluster key");
    assertThat(rotation.run("confirm").code()).isNotZero();
    assertThat(rotation.confirm(newKey).out())
        .contains("The copy is correct", "cluster-key retire");
    assertThat(node.data().resolve("cluster.key")).hasSameTextualContentAs(newKey);
    assertThat(rotation.run("retire").out()).contains("Retiring the old keys");
    rotation.awaitState(
        state -> assertThat(state.at("/retirement/waiting_for").asText()).contains("multipart"));
    complete(store, MARK + "/open", upload);
    rotation.awaitRetired();

    credentials.assertMatches(node);
    // The change log and the completed uploads are history.
    for (var table :
        database.query(
            "SELECT schemaname || '.' || tablename FROM pg_tables WHERE schemaname IN ('public', 'access', 'alert') AND tablename NOT IN ('change', 'upload')")) {
      var rows =
          "SELECT t::text FROM %s t WHERE strpos(t::text, '1.%s.') > 0"
              .formatted(table, oldGeneration);
      assertThat(database.query(rows)).as(table).isEmpty();
    }
  }

  private static void assertRepairsSwappedAndTruncatedFiles(RunningNode node, Path root)
      throws Exception {
    var shards =
        listFiles(root).stream()
            .filter(file ->
                StoragePaths.parse(root.relativize(file).toString())
                    .filter(name -> name.writeId().generation() > 0)
                    .isPresent())
            .toList();
    var first = Files.readAllBytes(shards.get(0));
    Files.write(shards.get(0), Files.readAllBytes(shards.get(1)));
    Files.write(shards.get(1), first);
    var third = Files.readAllBytes(shards.get(2));
    Files.write(shards.get(2), Arrays.copyOf(third, third.length - 7));

    assertThat(node.rest().deepScanIssues()).hasSize(3);
    node.rest().awaitFullRedundancy();
  }

  private void assertAllReadable(NodeS3Client store) {
    objects.forEach((key, content) ->
        assertThat(Arrays.equals(store.get(BUCKET, key), content)).as(key).isTrue());
  }

  private void assertExtractNeedsTheNewKey(List<Path> roots, Path oldKey, Path newKey) {
    assertThat(extract(roots).err()).contains("the origins are encrypted", "--key-file");
    assertThat(extract(roots, "--key-file", oldKey.toString()).err())
        .contains("replaced by a rotation");
    var result = extract(roots, "--key-file", newKey.toString());
    assertThat(result.code()).as("%s", result).isZero();
    objects.forEach((key, content) ->
        assertThat(temp.resolve("out/" + BUCKET + "/" + key)).hasBinaryContent(content));
  }

  private CliResult extract(List<Path> roots, String... flags) {
    var command = new ArrayList<>(List.of("extract", "--to", temp.resolve("out").toString()));
    command.addAll(List.of(flags));
    roots.forEach(root -> command.add(root.toString()));
    return CliResult.run(Map.of(), command.toArray(String[]::new));
  }
}
