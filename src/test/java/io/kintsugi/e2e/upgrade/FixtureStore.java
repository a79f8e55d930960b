package io.kintsugi.e2e.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.utils.Md5Utils;

/// An unpacked store that a release has written, with a description of what it must contain. The
/// archives in [#ARCHIVES] are made by [FixtureStoreRecorder].
record FixtureStore(Path root) {
  static final Path ARCHIVES = Path.of("src/test/resources/upgrade/stores");
  static final String CUSTOMER_KEY_OBJECT = "sse-c";
  static final byte[] CUSTOMER_KEY = "the key of one customer's object".getBytes(UTF_8);

  /// The commands whose output describes the users and settings.
  private static final List<String> REPORTS =
      List.of(
          "users list",
          "users groups list",
          "users policies show reader",
          "keys list",
          "tokens list",
          "buckets list",
          "alerts channels list",
          "policy scan",
          "expiry show --bucket spread");

  private static final Set<String> VOLATILE_FIELDS = Set.of("version", "last_used_at");

  /// A version that has data. Its bytes follow from the key and the size.
  record StoredVersion(String bucket, String key, String id, int sizeBytes) {
    /// Compresses well, and yet has no two equal pages. The archives depend on this function.
    byte[] content() {
      var bytes = ByteBuffer.allocate(sizeBytes);
      var text = (key + " " + sizeBytes + "\n").getBytes(UTF_8);
      for (int i = 0; i < sizeBytes; i++) {
        bytes.put(text[i % text.length]);
      }
      for (int i = 0; i + Integer.BYTES <= sizeBytes; i += 4096) {
        bytes.putInt(i, i);
      }
      return bytes.array();
    }
  }

  /// A version that only soft delete holds.
  ///
  /// @param time when it was still current
  record RetainedVersion(StoredVersion version, Instant time) {}

  /// @param retained null in the archive of 1.0.0-rc.2, which had no soft delete
  /// @param accessKey with `secretKey`, that of a user whose group has a policy
  /// @param inventory what the release answered before it was stopped
  record Contents(
      List<StoredVersion> versions,
      @Nullable List<RetainedVersion> retained,
      String accessKey,
      String secretKey,
      Map<String, String> inventory) {
    List<RetainedVersion> retainedOrNone() {
      return requireNonNullElse(retained, List.of());
    }
  }

  Path clusterKey() {
    return root.resolve("cluster.key");
  }

  Path backup() {
    return root.resolve("backup");
  }

  Path origin(String id) {
    return root.resolve("origins").resolve(id);
  }

  List<Path> origins() throws IOException {
    try (var directories = Files.list(root.resolve("origins"))) {
      return directories.sorted().toList();
    }
  }

  Contents readContents() throws IOException {
    return JsonCodec.decode(Files.readString(root.resolve("contents.json")), Contents.class);
  }

  void writeContents(Contents contents) throws IOException {
    Files.writeString(root.resolve("contents.json"), JsonCodec.encodeToString(contents));
  }

  static Map<String, String> takeInventory(RunningNode node) throws Exception {
    var inventory = new StoreInventory(VOLATILE_FIELDS);
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var bucket : store.client().listBuckets().buckets()) {
        inventory.addBucket(store.client(), bucket.name());
      }
    }
    for (var report : REPORTS) {
      inventory.add(report, () -> cli(node, report + " --json").json());
    }
    return inventory.values();
  }

  static CliResult cli(RunningNode node, String command) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result;
  }

  /// Returns the SSE-C headers for the object that needs them.
  static Consumer<AwsRequestOverrideConfiguration.Builder> headersFor(String key) {
    var prefix = "x-amz-server-side-encryption-customer-";
    return request -> {
      if (key.endsWith(CUSTOMER_KEY_OBJECT)) {
        request
            .putHeader(prefix + "algorithm", "AES256")
            .putHeader(prefix + "key", Base64.getEncoder().encodeToString(CUSTOMER_KEY))
            .putHeader(prefix + "key-MD5", Md5Utils.md5AsBase64(CUSTOMER_KEY));
      }
    };
  }

  static FixtureStore unpack(Path archive, Path root) throws IOException {
    try (var zip = new ZipInputStream(Files.newInputStream(archive))) {
      for (var entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        var file = root.resolve(entry.getName());
        Files.createDirectories(file.getParent());
        Files.copy(zip, file);
      }
    }
    var store = new FixtureStore(root);
    Files.setPosixFilePermissions(store.clusterKey(), PosixFilePermissions.fromString("rw-------"));
    return store;
  }

  /// Leaves out the ballast, which only takes up space.
  void pack(Path archive) throws IOException {
    try (var zip = new ZipOutputStream(Files.newOutputStream(archive));
        var files = Files.walk(root)) {
      for (var file : files.filter(Files::isRegularFile).sorted().toList()) {
        if (!file.endsWith(JournalFileName.BALLAST_PATH)) {
          zip.putNextEntry(new ZipEntry(root.relativize(file).toString()));
          Files.copy(file, zip);
        }
      }
    }
  }
}
