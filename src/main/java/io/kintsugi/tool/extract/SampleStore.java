package io.kintsugi.tool.extract;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.BucketChanges;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.changelog.ObjectChanges;
import io.kintsugi.core.changelog.StoredChange;
import io.kintsugi.core.changelog.StoredLayout;
import io.kintsugi.core.changelog.StoredObjectInfo;
import io.kintsugi.core.changelog.StoredSegment;
import io.kintsugi.core.erasure.ReedSolomonCodec;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Writes three origins with packs and a journal, so that the class cache of the command line can
/// record an extraction without a node.
public class SampleStore {
  /// It protects nothing.
  public static final ClusterKey KEY = ClusterKey.parse("01".repeat(32));

  static final long SESSION = 0x1234;

  final List<Path> disks = new ArrayList<>();
  final String clusterId;
  private Instant now = Instant.parse("2026-01-01T00:00:00Z");
  long counter;
  long seq;
  long instance = 1;

  SampleStore(Path directory, String clusterId) throws IOException {
    this.clusterId = clusterId;
    for (int i = 0; i < 3; i++) {
      var disk = directory.resolve("disk" + i);
      Files.createDirectories(disk.resolve("packs"));
      Files.createDirectories(disk.resolve("journal"));
      Files.write(
          disk.resolve(OriginMarker.FILE_NAME),
          new OriginMarker(clusterId, "disk" + i, "0".repeat(15) + i, now, false, null)
              .encode(KEY));
      disks.add(disk);
    }
  }

  /// Returns the origins of a new store with a few objects, the last of which is not journaled.
  public static List<Path> create(Path directory) throws IOException {
    var store = new SampleStore(directory, "sample");
    for (var bucket : List.of("photos", "other")) {
      store.createBucket(bucket, null);
      for (int i = 0; i < 100; i++) {
        store.put(bucket, "folder/" + i, "content");
      }
    }
    store.settle();
    store.writeShards("photos", "last", "content");
    return store.disks;
  }

  Path pack(int disk) {
    return disks.get(disk).resolve(new PackName(SESSION, 1).path());
  }

  Instant tick() {
    now = now.plusSeconds(1);
    return now;
  }

  void createBucket(String name, @Nullable String versioning) throws IOException {
    journal(
        ChangeKind.BUCKET_CREATED,
        new BucketChanges.BucketSaved(
            name,
            new StoredLayout(2, 1),
            "standard",
            "RoundRobin",
            tick(),
            1,
            versioning,
            null,
            Map.of(),
            Map.of(),
            null,
            null,
            null));
  }

  ObjectChanges.ObjectCommitted put(String bucket, String key, String content) throws IOException {
    var commit = writeShards(bucket, key, content);
    journal(ChangeKind.OBJECT_COMMITTED, commit);
    return commit;
  }

  /// Writes a 2+1 segment, and returns the change that would commit it.
  ObjectChanges.ObjectCommitted writeShards(String bucket, String key, String content)
      throws IOException {
    var data = content.getBytes(UTF_8);
    var id = new WriteId(SESSION, ++counter);
    var draft =
        new PartialManifest(
            id,
            bucket,
            key,
            id.toString(),
            null,
            PartialManifest.Segment.single(data.length),
            tick(),
            PartialManifest.Attributes.NONE,
            new ErasureGeometry(2, 1));
    int cell = draft.layout().cellBytes(0);
    var blocks = new byte[3][draft.layout().blockBytes(0)];
    System.arraycopy(data, 0, blocks[0], StripeLayout.BLOCK_HEADER_BYTES, cell);
    System.arraycopy(data, cell, blocks[1], StripeLayout.BLOCK_HEADER_BYTES, data.length - cell);
    ReedSolomonCodec.of(2, 1).encode(blocks, StripeLayout.BLOCK_HEADER_BYTES, cell);
    var hashes = new ArrayList<String>();
    for (int i = 0; i < 3; i++) {
      ShardBlock.encodeHeader(blocks[i], 0, draft.header(i), 0, KEY);
      var digest = new ShardDigest(draft.header(i));
      digest.update(blocks[i], 0, blocks[i].length);
      hashes.add(digest.finish());
    }
    var etag = "e".repeat(32);
    var footer = ShardFooter.encode(draft.seal(etag, null, hashes), KEY);
    for (int i = 0; i < 3; i++) {
      var record =
          ByteBuffer.allocate((int) PackRecord.alignUp(PackRecord.recordBytes(draft.header(i))));
      append(pack(i), record.put(draft.header(i).encode()).put(blocks[i]).put(footer).array());
    }
    var segment =
        new StoredSegment(
            0,
            id.toString(),
            0,
            data.length,
            new StoredLayout(2, 1),
            footer.length,
            ShardDigest.ofFooter(footer),
            hashes,
            0,
            List.of(),
            null);
    var info = new StoredObjectInfo(data.length, etag, null, Map.of(), Map.of(), now, Map.of());
    return new ObjectChanges.ObjectCommitted(
        bucket, key, id.toString(), info, List.of(segment), true, List.of());
  }

  /// Journals that the writes so far can no longer be committed.
  void settle() throws IOException {
    journal(
        ChangeKind.SESSION_ADVANCED,
        new ObjectChanges.SessionAdvanced(HexFormat.of().toHexDigits(SESSION), counter + 1, false));
  }

  void journal(ChangeKind kind, Record body) throws IOException {
    journal(kind, List.of(body));
  }

  void journal(ChangeKind kind, List<Record> bodies) throws IOException {
    var changes = new ArrayList<StoredChange>();
    for (var body : bodies) {
      changes.add(
          new StoredChange(++seq, kind.storedName(), tick(), JsonCodec.encodeToString(body)));
    }
    var record =
        new JournalRecord(
            JournalRecord.Kind.CHANGES,
            instance,
            changes.getFirst().seq(),
            seq,
            changes.size(),
            JournalBodyFormat.encode(clusterId, changes));
    for (var disk : disks) {
      append(disk.resolve(new JournalFileName(instance, 1, false).path()), record.encode(KEY));
    }
  }

  static void append(Path file, byte[] bytes) throws IOException {
    Files.write(file, bytes, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
  }
}
