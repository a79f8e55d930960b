package io.kintsugi.tool.extract;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.changelog.BucketChanges;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges;
import io.kintsugi.core.changelog.ShardChanges;
import io.kintsugi.core.changelog.StoredSnapshotRow;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.BlockForgery;
import io.kintsugi.testing.OlderStore;
import io.kintsugi.tool.cli.CliResult;
import io.kintsugi.tool.cli.KintsugiCli;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@Timeout(120)
class ExtractorTest {
  private static final Map<String, String> WITH_KEY =
      Map.of("KINTSUGI_CLUSTER_KEY", SyntheticStore.KEY.revealHex());

  @TempDir private Path directory;
  private SyntheticStore store;
  private Path target;

  @BeforeEach
  void createStore() throws IOException {
    store = new SyntheticStore(directory.resolve("disks"), "cluster");
    store.createBucket("b", null);
    target = directory.resolve("out");
  }

  private ExtractRun extract(String... options) {
    return ExtractRun.of(store.disks, target, WITH_KEY, options);
  }

  private static Map<String, String> contents(ExtractRun run) throws IOException {
    var contents = new HashMap<String, String>();
    for (var entry : run.manifest()) {
      contents.put(entry.key(), Files.readString(run.file(entry)));
    }
    return contents;
  }

  private ObjectChanges.ObjectCommitted writeUnjournaled(String bucket, String key, String content)
      throws IOException {
    return store.writeShards(bucket, key, content);
  }

  private void edit(int disk, Consumer<byte[]> change) throws IOException {
    var bytes = Files.readAllBytes(store.pack(disk));
    change.accept(bytes);
    Files.write(store.pack(disk), bytes);
  }

  /// Changes the first block of a pack and repairs its checksum.
  private void forge(int disk) throws IOException {
    edit(disk, bytes -> BlockForgery.forgePayload(bytes, ShardHeader.BYTES));
  }

  private static List<String> describeTree(Path root) throws IOException {
    try (var files = Files.walk(root)) {
      return files
          .map(file -> file + " " + file.toFile().length() + " " + file.toFile().lastModified())
          .sorted()
          .toList();
    }
  }

  @Test
  void importsOnlyUnjournaledWritesThatCouldHaveBeenAcknowledged() throws IOException {
    writeUnjournaled("b", "settled", "no");
    store.settle();
    store.put("b", "overwritten", "old");
    store.delete(store.put("b", "deleted", "no"));
    var rejected = writeUnjournaled("b", "rejected", "no");
    store.journal(
        ChangeKind.WRITES_REJECTED,
        new ObjectChanges.WritesRejected(List.of(rejected.versionId())));
    writeUnjournaled("b", "raced", "no");
    store.put("b", "raced", "later");
    store.createBucket("again", null);
    writeUnjournaled("again", "earlier bucket", "no");
    store.journal(ChangeKind.BUCKET_DELETED, new BucketChanges.BucketDeleted("again"));
    store.createBucket("again", null);
    writeUnjournaled("absent", "no bucket", "no");
    writeUnjournaled("b", "overwritten", "new");

    var run = extract("--versions").expectExit(0);
    assertThat(contents(run)).isEqualTo(Map.of("overwritten", "new", "raced", "later"));
    assertThat(run.manifest())
        .filteredOn(ManifestEntry::uncertain)
        .map(ManifestEntry::key)
        .containsExactly("overwritten");
  }

  /// Returns the content by path, extracted into a new directory.
  private Map<String, String> files(String... options) throws IOException {
    target = Files.createTempDirectory(directory, "out");
    var run = extract(options).expectExit(0);
    var files = new HashMap<String, String>();
    for (var entry : run.manifest()) {
      files.put(String.valueOf(entry.path()), Files.readString(run.file(entry)));
    }
    return files;
  }

  @Test
  void returnsRetainedDataOnRequestUntilItIsPurged() throws IOException {
    store.createBucketWithSoftDelete("repo");
    var good = store.put("repo", "config", "good");
    var before = store.tick().toString();
    var junk = store.put("repo", "config", "junk");
    store.delete(junk);
    store.journal(ChangeKind.BUCKET_DELETED, new BucketChanges.BucketDeleted("repo"));
    long deletedSeq = store.seq;
    store.createBucket("repo", null);
    store.put("repo", "note", "ransom");

    assertThat(files()).isEqualTo(Map.of("repo/note", "ransom"));
    assertThat(files("--at", before)).isEqualTo(Map.of("repo/config", "good"));
    var retained = "repo~" + deletedSeq + "/config%~v";
    assertThat(files("--versions", "--bucket", "repo"))
        .isEqualTo(
            Map.of(
                retained + good.versionId(),
                "good",
                retained + junk.versionId(),
                "junk",
                "repo/note",
                "ransom"));
    assertThat(extract("--versions", "--bucket", "repo").expectExit(0).manifest()).hasSize(3);
    assertThat(extract("--bucket", "repo", "--at", before).result().toString())
        .doesNotContain("does not cover");

    store.journal(ChangeKind.BUCKET_REVIVED, new BucketChanges.BucketRevived(deletedSeq, "back"));
    store.share("back", good);
    assertThat(files("--versions"))
        .containsOnlyKeys(
            "back/config",
            "back/config%~v" + good.versionId(),
            "back/config%~v" + junk.versionId(),
            "repo/note");
    assertThat(files("--versions", "--bucket", "repo")).containsOnlyKeys("repo/note");
    assertThat(files("--bucket", "back", "--at", before)).isEqualTo(Map.of("repo/config", "good"));
    assertThat(files("--bucket", "repo", "--at", before)).isEqualTo(Map.of("repo/config", "good"));

    store.journal(
        ChangeKind.VERSIONS_PURGED,
        new ObjectChanges.VersionsPurged(List.of(good.versionId(), junk.versionId()), null));
    assertThat(files("--versions")).isEqualTo(Map.of("repo/note", "ransom", "back/config", "good"));
    assertThat(files("--at", before)).isEmpty();
    assertThat(extract("--bucket", "repo", "--at", before).result().toString())
        .contains("does not cover");
  }

  @Test
  void indexesOnlyTheSelectedBucket() throws IOException {
    store.createBucket("other", null);
    var skipped = store.put("other", "k", "no");
    store.share("other", skipped);
    store.put("b", "k", "yes");
    var listener = new WarningCollector(new ArrayList<>());
    var origins = OriginSet.open(store.disks, SyntheticStore.KEY, listener);

    try (var map = new SpillingMap(directory, origins.origins(), 1 << 20)) {
      var index = new StoreIndex(map);
      assertThat(new JournalLoader(origins, index, listener).load("b")).isEmpty();

      assertThat(index.bucket("b").keys("")).containsExactly("k");
      assertThat(index.bucket("other").keys("")).isEmpty();
      assertThat(index.findWrite(WriteId.parse(skipped.versionId()))).isNull();
    }
    assertThat(listener.warnings()).isEmpty();
    assertThat(files("--bucket", "b")).isEqualTo(Map.of("b/k", "yes"));
  }

  @Test
  void snapshotRowsOfOtherBucketsAreSkipped() throws IOException {
    var wanted = store.writeShards("b", "k", "yes");
    var other = store.writeShards("other", "k", "no");
    store.settle();
    var rows = new ArrayList<StoredSnapshotRow>();
    var now = store.tick().toString();
    for (var commit : List.of(wanted, other)) {
      var id = commit.versionId();
      int bucketId = rows.size();
      long size = commit.info().sizeBytes();
      var bucket = JsonObject.of("bucket_id", bucketId, "name", commit.bucket(), "created", now);
      var version =
          JsonObject.of(
              "version_id",
              id,
              "bucket_id",
              bucketId,
              "key",
              "k",
              "size_bytes",
              size,
              "created",
              now);
      var segment =
          JsonObject.of("write_id", id, "owner_id", id, "live", true, "k", 2, "m", 1)
              .put("size_bytes", size)
              .put("footer_bytes", commit.segments().getFirst().footerBytes());
      rows.add(new StoredSnapshotRow("bucket", bucket.encode()));
      rows.add(new StoredSnapshotRow("version", version.encode()));
      rows.add(new StoredSnapshotRow("segment", segment.encode()));
      rows.add(new StoredSnapshotRow("location", "{}"));
    }
    store.snapshot(rows);
    store.put("b", "later", "too");

    assertThat(files("--bucket", "b")).isEqualTo(Map.of("b/k", "yes", "b/later", "too"));
    assertThat(files("--bucket", "other")).isEqualTo(Map.of("other/k", "no"));
  }

  private record WarningCollector(List<String> warnings) implements ExtractListener {
    @Override
    public void onProgress(String phase, double fraction, String detail) {}

    @Override
    public void onWarning(String message) {
      warnings.add(message);
    }

    @Override
    public void onNotRestored(NotRestored object) {}
  }

  @Test
  void bucketThatWasRestoredUnderTheSelectedNameHasItsEarlierVersions() throws IOException {
    var lost = store.put("b", "lost", "last copy");
    var before = store.tick().toString();
    store.journal(
        ChangeKind.VERSION_UNDOABLE,
        new ObjectChanges.VersionUndoable("b", "lost", lost.versionId()));
    store.delete(lost);
    store.journal(ChangeKind.BUCKET_DELETED, new BucketChanges.BucketDeleted("b"));
    store.journal(ChangeKind.BUCKET_REVIVED, new BucketChanges.BucketRevived(store.seq, "back"));

    assertThat(files("--bucket", "back", "--at", before)).isEqualTo(Map.of("b/lost", "last copy"));
  }

  @Test
  void filesThatAreDecodedInParallelAreRecordedInOrder() throws IOException {
    var expected = new TreeMap<String, String>();
    for (int i = 100; i < 170; i++) {
      expected.put("k" + i, String.valueOf(i).repeat(i % 10 == 0 ? 20_000 : 1));
      store.put("b", "k" + i, expected.lastEntry().getValue());
    }

    var run = extract().expectExit(0);

    assertThat(run.manifest()).map(ManifestEntry::key).containsExactlyElementsOf(expected.keySet());
    assertThat(contents(run).equals(expected)).isTrue();
  }

  @Test
  void returnsUndoableRemovalsOfABucketWithoutSoftDelete() throws IOException {
    var lost = store.put("b", "lost", "last copy");
    var deleted = store.put("b", "deleted", "no");
    var before = store.tick().toString();
    store.journal(
        ChangeKind.VERSION_UNDOABLE,
        new ObjectChanges.VersionUndoable("b", "lost", lost.versionId()));
    store.delete(lost);
    store.delete(deleted);
    store.journal(ChangeKind.BUCKET_DELETED, new BucketChanges.BucketDeleted("b"));

    assertThat(files()).isEmpty();
    assertThat(files("--at", before)).isEqualTo(Map.of("b/lost", "last copy"));
  }

  @Test
  void readsSharedDataOfADeletedBucketFromASnapshot() throws IOException {
    var data = store.writeShards("repo", "config", "good");
    var copyId = "c".repeat(32);
    var start = store.tick().toString();
    var common =
        JsonObject.of(
            "bucket_id", 7, "key", "config", "size_bytes", 4, "created", start, "deleted_seq", 5);
    var rows = new ArrayList<StoredSnapshotRow>();
    BiConsumer<String, JsonObject> add =
        (table, row) -> rows.add(new StoredSnapshotRow(table, row.mergeIn(common).encode()));
    add.accept(
        "version", JsonObject.of("version_id", copyId, "seq", 3, "data_id", data.versionId()));
    add.accept("version", JsonObject.of("version_id", data.versionId(), "seq", 2));
    add.accept(
        "retained_version",
        JsonObject.of("version_id", copyId, "deleted_at", store.tick().toString()));
    add.accept("bucket", JsonObject.of("deleted_name", "repo", "retained_since", start));
    add.accept(
        "segment",
        JsonObject.of(
                "write_id",
                data.versionId(),
                "owner_id",
                data.versionId(),
                "live",
                true,
                "k",
                2,
                "m",
                1)
            .put("footer_bytes", data.segments().getFirst().footerBytes()));
    store.snapshot(rows);

    assertThat(files()).isEmpty();
    assertThat(files("--at", start)).isEqualTo(Map.of("repo/config", "good"));
    assertThat(files("--versions")).isEqualTo(Map.of("repo/config%~v" + copyId, "good"));
  }

  @Test
  void interruptedWriteDoesNotHideThePreviousVersion() throws IOException {
    store.put("b", "k", "old");
    int end = (int) Files.size(store.pack(0));
    writeUnjournaled("b", "k", "new");
    for (int disk : List.of(1, 2)) {
      edit(disk, bytes -> Arrays.fill(bytes, end + ShardHeader.BYTES, bytes.length, (byte) 0));
    }
    assertThat(contents(extract())).isEqualTo(Map.of("k", "old"));
  }

  @Test
  void restripedObjectIsReadFromItsNewWrite() throws IOException {
    var old = store.put("b", "k", "data");
    for (int disk = 0; disk < 3; disk++) {
      Files.delete(store.pack(disk));
    }
    var rewritten = writeUnjournaled("b", "k", "data").segments().getFirst();
    store.journal(
        ChangeKind.SEGMENT_RESTRIPED,
        new ShardChanges.SegmentRestriped(old.versionId(), old.versionId(), rewritten));
    Files.move(store.pack(0), store.pack(1).resolveSibling("00000000000000ff-9"));
    Files.delete(store.pack(2));

    var run = extract().expectExit(0);
    assertThat(contents(run)).isEqualTo(Map.of("k", "data"));
    assertThat(run.manifest()).noneMatch(ManifestEntry::uncertain);
  }

  @Test
  void gapIsFilledFromFootersAndReported() throws IOException {
    writeUnjournaled("b", "abandoned", "no");
    store.settle();
    writeUnjournaled("b", "in gap", "yes");
    var deleted = writeUnjournaled("b", "deleted later", "no");
    store.seq += 2;
    store.delete(deleted);
    store.settle();

    var run = extract().expectExit(1);
    assertThat(contents(run)).isEqualTo(Map.of("in gap", "yes"));
    assertThat(run.result().err()).contains("changes 3..4 are on none of the disks", "uncertain");
  }

  @Test
  void followsTheNewerOfTwoHistories() throws IOException {
    var kept = store.put("b", "kept", "yes");
    store.delete(kept);
    store.createBucket("abandoned", null);
    store.seq -= 2;
    store.instance++;
    store.put("b", "new", "yes");

    var run = extract().expectExit(1);
    assertThat(contents(run)).containsOnlyKeys("kept", "new");
    assertThat(run.result().err()).contains("two histories");
  }

  @Test
  void forgedBlockIsReplacedFromParityWithAndWithoutKey() throws IOException {
    store.put("b", "k", "original");
    forge(0);
    for (var environment : List.of(WITH_KEY, Map.<String, String>of())) {
      var run =
          ExtractRun.of(store.disks, Files.createTempDirectory(directory, "out"), environment)
              .expectExit(0);
      assertThat(contents(run)).isEqualTo(Map.of("k", "original"));
      assertThat(run.result().err().contains("not authenticated")).isEqualTo(environment.isEmpty());
    }
    forge(1);
    assertThat(extract().expectExit(3).result().err()).contains("Not restored: b/k");
    assertThat(target.resolve("b")).doesNotExist();
    assertThat(Extractor.reportPath(target)).content().contains("DATA_MISSING");
  }

  @Test
  void damagedRecordHeadersAndFootersLoseNothing() throws IOException {
    store.put("b", "first", "one");
    store.put("b", "second", "two");
    for (int disk = 0; disk < 3; disk++) {
      edit(
          disk,
          bytes -> {
            Arrays.fill(bytes, 0, ShardHeader.BYTES, (byte) -1);
            bytes[400] ^= 1;
          });
    }
    assertThat(contents(extract().expectExit(0)))
        .isEqualTo(Map.of("first", "one", "second", "two"));
  }

  @Test
  void hostileKeysStayBelowTheTargetAndOffTheTerminal() throws IOException {
    var expected = new HashMap<String, String>();
    for (var key :
        List.of(
            "../../escape",
            directory + "/escape",
            "a",
            "a/b",
            "a/",
            "a//b",
            ".",
            "\0\u001b[2J\n",
            "é".repeat(500),
            "./".repeat(300))) {
      expected.put(key, "content " + expected.size());
      store.put("b", key, "content " + (expected.size() - 1));
    }
    store.createBucket("x/../..", null);
    store.put("x/../..", "escape", "bucket");
    expected.put("escape", "bucket");
    var before = describeTree(directory.resolve("disks"));

    assertThat(contents(extract().expectExit(0))).isEqualTo(expected);
    assertThat(directory.toFile().list()).containsExactlyInAnyOrder("disks", "out");
    assertThat(describeTree(directory.resolve("disks"))).isEqualTo(before);
    var disk = store.disks.getFirst().toString();
    assertThat(CliResult.run(WITH_KEY, "extract", disk, "--list").out())
        .hasLineCount(expected.size())
        .doesNotContain("\u001b");
    assertThat(
            CliResult.run(WITH_KEY, "extract", disk, "--list", "--json")
                .json()
                .findValuesAsText("key"))
        .containsExactlyInAnyOrderElementsOf(expected.keySet());
  }

  @Test
  void pathMayExceedTheLimitOfTheSystem() throws Exception {
    store.put("b", "/".repeat(1024), "deep");
    target = directory.resolve("out" + ("/" + "d".repeat(200)).repeat(6));
    try {
      extract().expectExit(0);
      assertThat(extract().expectExit(0).result().out()).contains("1 already present");
    } finally {
      new ProcessBuilder("rm", "-rf", directory.resolve("out").toString()).start().waitFor();
    }
  }

  @Test
  void resumesAndLeavesForeignFilesAndLinksAlone() throws IOException {
    for (var key : List.of("done", "touched", "foreign", "link", "linked/x", "todo")) {
      store.put("b", key, "data");
    }
    extract("--prefix", "done").expectExit(0);
    var outside = Files.createDirectory(directory.resolve("outside"));
    Files.writeString(target.resolve("b/touched"), "data");
    Files.writeString(target.resolve("b/foreign"), "mine");
    Files.createSymbolicLink(target.resolve("b/link"), outside.resolve("file"));
    Files.createSymbolicLink(target.resolve("b/linked"), outside);
    Files.createSymbolicLink(
        target.resolve(".kintsugi-extract/partial-0"), outside.resolve("file"));

    var run = extract("--json").expectExit(1);
    assertThat(run.result().json().path("already_present").asInt()).isEqualTo(2);
    assertThat(run.result().json().path("not_restored").asInt()).isEqualTo(3);
    assertThat(outside).isEmptyDirectory();
    assertThat(target.resolve("b/foreign")).hasContent("mine");
    assertThat(contents(extract("--prefix", "todo"))).containsOnlyKeys("done", "touched", "todo");
  }

  @Test
  void runWithKeyVerifiesWhatARunWithoutItCopied() throws IOException {
    store.put("b", "k", "data");
    ExtractRun.of(store.disks, target, Map.of()).expectExit(0);
    var file = target.resolve("b/k");
    var modified = Files.getLastModifiedTime(file);
    Files.setLastModifiedTime(Files.writeString(file, "fake"), modified);
    assertThat(extract().expectExit(1).result().err()).contains("other content");
  }

  @Test
  void neverWritesIntoAnOrigin() throws IOException {
    store.createBucket("disk0", null);
    store.put("disk0", "k", "data");
    var link = Files.createSymbolicLink(directory.resolve("link"), store.disks.get(2));
    var before = describeTree(store.disks.getFirst());
    assertThat(
            ExtractRun.of(store.disks.subList(0, 2), link.resolve("new/out"), WITH_KEY)
                .expectExit(1)
                .result()
                .err())
        .contains("within the origin");
    assertThat(link.resolve("new")).doesNotExist();
    assertThat(
            ExtractRun.of(store.disks, directory.resolve("disks"), WITH_KEY)
                .expectExit(1)
                .result()
                .err())
        .contains("is an origin");
    assertThat(describeTree(store.disks.getFirst())).isEqualTo(before);
  }

  @Test
  void hostileDiskCannotHangOrExhaustIt() throws Exception {
    store.put("b", "k", "data");
    var disk = store.disks.getFirst();
    Files.delete(store.pack(0));
    Files.delete(disk.resolve(OriginMarker.FILE_NAME));
    for (var path :
        List.of(
            OriginMarker.FILE_NAME,
            "objects",
            JournalFileName.MEMBERSHIP_PATH,
            new PackName(1, 1).path(),
            new JournalFileName(7, 1, false).path())) {
      assertThat(new ProcessBuilder("mkfifo", disk.resolve(path).toString()).start().waitFor())
          .isZero();
    }
    Files.createSymbolicLink(store.pack(0), Path.of("/dev/zero"));
    var layout = new StripeLayout(new ErasureGeometry(1, 0), StripeLayout.MAX_SEGMENT_BYTES);
    for (var path : List.of(new PackName(1, 2).path(), new JournalFileName(7, 2, false).path())) {
      try (var file = new RandomAccessFile(disk.resolve(path).toFile(), "rw")) {
        file.write(ShardHeader.of(new WriteId(1, 1), 0, layout, 100).encode());
        file.setLength(1L << 40);
      }
    }
    assertThat(contents(extract().expectExit(0))).isEqualTo(Map.of("k", "data"));
  }

  @Test
  void volumeOfTheServerCommandStandsForItsOrigin() throws IOException {
    store.put("b", "k", "data");
    var volumes = new ArrayList<Path>();
    for (var disk : store.disks) {
      var volume = directory.resolve("volume" + volumes.size());
      volumes.add(volume);
      var node = Files.createDirectories(volume.resolve("kintsugi_store/node"));
      Files.move(disk, node.resolveSibling("disk-" + volumes.size()));
    }

    var run = ExtractRun.of(volumes, target, WITH_KEY).expectExit(0);

    assertThat(contents(run)).isEqualTo(Map.of("k", "data"));
    assertThat(run.result().err()).doesNotContain("Skipped");
  }

  @Test
  void badInputIsRefused() throws IOException {
    var mixed =
        List.of(
            store.disks.getFirst(),
            new SyntheticStore(directory.resolve("other"), "other").disks.getFirst());
    assertThat(errorCode(mixed, Map.of())).isEqualTo("MIXED_STORES");
    assertThat(errorCode(store.disks, Map.of("KINTSUGI_CLUSTER_KEY", "02".repeat(32))))
        .isEqualTo("WRONG_KEY");
    assertThat(errorCode(List.of(directory), WITH_KEY)).isEqualTo("NO_ORIGIN");
    var older = OlderStore.writeOrigin(directory.resolve("older"));
    assertThat(errorCode(List.of(older), WITH_KEY)).isEqualTo("OLDER_FORMAT");
    assertThat(target).doesNotExist();
    assertThat(extract("--bucket", "typo").expectExit(1).result().err())
        .contains("no bucket \"typo\"");
    extract("--list").expectExit(2);
  }

  private String errorCode(List<Path> disks, Map<String, String> environment) {
    return ExtractRun.of(disks, target, environment, "--json")
        .expectExit(1)
        .result()
        .json()
        .path("code")
        .asText();
  }

  /// The keys alone take 40 MB.
  @Test
  @Tag("long")
  void indexMayBeLargerThanTheHeap() throws Exception {
    var info = store.put("b", "wanted", "data").info();
    for (int batch = 0; batch < 200; batch++) {
      var commits = new ArrayList<Record>();
      for (int i = 0; i < 200; i++) {
        var id = new WriteId(batch, i).toString();
        commits.add(
            new ObjectChanges.ObjectCommitted(
                "b", id.repeat(32), id, info, List.of(), true, List.of()));
      }
      store.journal(ChangeKind.OBJECT_COMMITTED, commits);
    }
    var command = new ArrayList<>(List.of(System.getProperty("java.home") + "/bin/java"));
    command.addAll(List.of("-Xmx40m", "-XX:+UseSerialGC"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.addAll(List.of(KintsugiCli.class.getName(), "extract", "--prefix=w", "--to=" + target));
    store.disks.forEach(disk -> command.add(disk.toString()));

    var process = new ProcessBuilder(command).redirectErrorStream(true).start();

    assertThat(new String(process.getInputStream().readAllBytes(), UTF_8)).contains("1 object");
    assertThat(process.waitFor()).isZero();
    assertThat(target.resolve("b/wanted")).hasContent("data");
  }

  /// A limit on the file size stands in for a full disk.
  @Test
  void failedWriteStopsTheRunAndTheNextResumes() throws Exception {
    store.put("b", "a é", "small");
    store.put("b", "large", "x".repeat(400_000));
    var command =
        new ArrayList<>(
            List.of(
                "bash",
                "-c",
                "ulimit -f 200; LC_ALL=C exec \"$@\"",
                "bash",
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                KintsugiCli.class.getName(),
                "extract",
                "--to",
                target.toString()));
    store.disks.forEach(disk -> command.add(disk.toString()));
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    assertThat(new String(process.getInputStream().readAllBytes(), UTF_8))
        .contains("Cannot write to", "it resumes");
    assertThat(process.waitFor()).isEqualTo(1);
    assertThat(target.resolve("b/large")).doesNotExist();
    assertThat(extract().expectExit(0).result().out()).contains("2 objects", "1 already present");
  }
}
