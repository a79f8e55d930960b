package io.kintsugi.testing.generator;

import static io.kintsugi.testing.generator.GeneratedWrites.CONTENT_TYPE;
import static io.kintsugi.testing.generator.GeneratedWrites.DATA_SHARDS;
import static io.kintsugi.testing.generator.GeneratedWrites.DIGEST_BYTES;
import static io.kintsugi.testing.generator.GeneratedWrites.FOOTER_BYTES;
import static io.kintsugi.testing.generator.GeneratedWrites.PARITY_SHARDS;
import static io.kintsugi.testing.generator.GeneratedWrites.QUOTA_BYTES;
import static io.kintsugi.testing.generator.GeneratedWrites.QUOTA_OBJECTS;
import static io.kintsugi.testing.generator.JdbcStatements.execute;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.BucketChanges.BucketSaved;
import io.kintsugi.core.changelog.BucketChanges.StoredQuota;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.core.changelog.ObjectChanges.PartChecksum;
import io.kintsugi.core.changelog.ObjectChanges.PartCommitted;
import io.kintsugi.core.changelog.ObjectChanges.SessionAdvanced;
import io.kintsugi.core.changelog.ObjectChanges.StoredChecksum;
import io.kintsugi.core.changelog.ObjectChanges.UploadCompleted;
import io.kintsugi.core.changelog.ObjectChanges.UploadCreated;
import io.kintsugi.core.changelog.StoredChange;
import io.kintsugi.core.changelog.StoredLayout;
import io.kintsugi.core.changelog.StoredLocation;
import io.kintsugi.core.changelog.StoredObjectInfo;
import io.kintsugi.core.changelog.StoredSegment;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.generator.GeneratedWrites.Write;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Appends [GeneratedWrites] to the journal of a stopped node, with one record per change, as slow
/// writers leave it. There is no snapshot, so the journal is longer than a node would let it get.
final class JournalGenerator {
  private static final long FILE_BYTES = 16L << 20;
  private static final int BATCH_SIZE = 1_000;

  /// The newest writes, which are also in the table `change`.
  private static final int LOGGED_WRITES = 2_000;

  private static final HexFormat HEX = HexFormat.of();

  private final GeneratedWrites writes;
  private final String clusterId;
  private final ClusterKey key;

  JournalGenerator(GeneratedWrites writes, String clusterId, ClusterKey key) {
    this.writes = writes;
    this.clusterId = clusterId;
    this.key = key;
  }

  /// Returns the number of files per copy. The copies are hard links, which saves time and space.
  int writeFiles(List<Path> origins) throws IOException {
    int files = 0;
    for (int session = 0; session < writes.sessions(); session++) {
      long instanceId = writes.firstOf(session).id().session();
      int end = writes.lastOf(session).number + 1;
      var content = new ByteArrayOutputStream();
      for (int from = writes.firstOf(session).number; from < end; from += BATCH_SIZE) {
        changes(session, from, Math.min(end, from + BATCH_SIZE))
            .parallel()
            .map(change -> encode(instanceId, change))
            .forEachOrdered(content::writeBytes);
        if (content.size() >= FILE_BYTES || from + BATCH_SIZE >= end) {
          var name = new JournalFileName(instanceId, WriteId.FORMAT_5_BIT | files++, false).path();
          var file = Files.write(origins.getFirst().resolve(name), content.toByteArray());
          for (var origin : origins.subList(1, origins.size())) {
            Files.createLink(origin.resolve(name), file);
          }
          content.reset();
        }
      }
    }
    return files;
  }

  /// Puts the end of the journal in the catalog's change log, which must have no gap.
  void writeChangeLog(Connection catalog) throws SQLException {
    if (writes.count() > LOGGED_WRITES) {
      execute(catalog, "DELETE FROM change");
    }
    try (var insert =
        catalog.prepareStatement(
            "INSERT INTO change (seq, kind, body, at) VALUES (?, ?, ?::json, ?::timestamptz)")) {
      for (int session = 0; session < writes.sessions(); session++) {
        int from = Math.max(writes.firstOf(session).number, writes.count() - LOGGED_WRITES);
        for (var change : changes(session, from, writes.lastOf(session).number + 1).toList()) {
          insert.setLong(1, change.seq());
          insert.setString(2, change.kind());
          insert.setString(3, change.bodyJson());
          insert.setString(4, change.at().toString());
          insert.addBatch();
        }
      }
      insert.executeBatch();
    }
  }

  private byte[] encode(long instanceId, StoredChange change) {
    var body = JournalBodyFormat.encode(clusterId, List.of(change));
    return new JournalRecord(
            JournalRecord.Kind.CHANGES, instanceId, change.seq(), change.seq(), 1, body)
        .encode(key);
  }

  private Stream<StoredChange> changes(int session, int from, int to) {
    int last = writes.lastOf(session).number;
    return IntStream.range(from, to)
        .mapToObj(writes::get)
        .mapMulti((write, out) -> {
          out.accept(toChange(write.seq(), write.kind, write.time(), body(write)));
          if (write.number == last) {
            var closed = new SessionAdvanced(write.sessionId(), write.nextCounter(), true);
            out.accept(
                toChange(write.seq() + 1, ChangeKind.SESSION_ADVANCED, write.time(), closed));
          }
        });
  }

  private static StoredChange toChange(long seq, ChangeKind kind, Instant at, Record body) {
    return new StoredChange(seq, kind.storedName(), at, JsonCodec.encodeToString(body));
  }

  private Record body(Write write) {
    return switch (write.kind) {
      case BUCKET_CREATED -> bucket(write, 1, null);
      case BUCKET_UPDATED -> bucket(write, 2, new StoredQuota(QUOTA_BYTES, QUOTA_OBJECTS));
      case OBJECT_COMMITTED ->
          new ObjectCommitted(
              write.bucket,
              write.key(),
              write.versionId().toString(),
              info(write),
              List.of(segment(write)),
              write.isNullVersion(),
              List.of());
      case UPLOAD_CREATED ->
          new UploadCreated(
              write.id().toString(), write.bucket, write.key(), info(write), write.time());
      case PART_COMMITTED ->
          new PartCommitted(
              write.sessionId(),
              write.bucket,
              write.key(),
              write.upload().id().toString(),
              write.uploadStep,
              write.sizeBytes(),
              write.etag(),
              List.of(segment(write)),
              new PartChecksum(
                  new StoredChecksum("CRC64NVME", write.partChecksum()), write.sizeBytes()),
              null);
      case UPLOAD_COMPLETED ->
          new UploadCompleted(
              write.bucket,
              write.key(),
              write.upload().id().toString(),
              write.versionId().toString(),
              info(write),
              IntStream.rangeClosed(1, writes.shape().parts())
                  .mapToObj(number ->
                      new UploadCompleted.CompletedPart(number, write.part(number).id().toString()))
                  .toList(),
              write.isNullVersion(),
              List.of(),
              null);
      default -> throw new IllegalArgumentException("Cannot generate " + write.kind);
    };
  }

  private static BucketSaved bucket(Write write, long version, @Nullable StoredQuota quota) {
    return new BucketSaved(
        write.bucket,
        new StoredLayout(DATA_SHARDS, PARITY_SHARDS),
        "standard",
        "RoundRobin",
        write.time(),
        version,
        null,
        quota,
        Map.of(),
        Map.of(),
        write.bucket,
        null,
        null);
  }

  private static StoredObjectInfo info(Write write) {
    return new StoredObjectInfo(
        write.sizeBytes(), write.etag(), CONTENT_TYPE, Map.of(), Map.of(), write.time(), Map.of());
  }

  private static StoredSegment segment(Write write) {
    var allDigests = write.shardDigests();
    var range = write.packRange();
    var digests = new ArrayList<String>();
    var locations = new ArrayList<StoredLocation>();
    for (int shard = 0; shard < write.shards(); shard++) {
      digests.add(HEX.formatHex(allDigests, shard * DIGEST_BYTES, (shard + 1) * DIGEST_BYTES));
      locations.add(
          new StoredLocation(
              shard,
              write.attemptId(shard).toString(),
              write.originId(shard),
              write.incarnation(shard),
              true,
              range));
    }
    return new StoredSegment(
        0,
        write.id().toString(),
        0,
        write.sizeBytes(),
        new StoredLayout(write.dataShards(), PARITY_SHARDS),
        FOOTER_BYTES,
        HEX.formatHex(write.footerDigest()),
        digests,
        write.shardBytes(),
        locations,
        null);
  }
}
