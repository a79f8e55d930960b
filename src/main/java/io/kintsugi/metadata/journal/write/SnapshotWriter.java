package io.kintsugi.metadata.journal.write;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalBodyCodec;
import io.kintsugi.metadata.journal.JournalCipher;
import io.kintsugi.metadata.journal.SnapshotTrailer;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Streams one catalog snapshot to a set of origins. The snapshot becomes valid only when its
/// trailer has been written.
final class SnapshotWriter {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotWriter.class);
  private static final int MAX_ROWS_PER_RECORD = 5_000;
  private static final int MAX_RECORD_BYTES = 2 * 1024 * 1024;

  private final RuntimeEnvironment env;
  private final ClusterKey key;
  private final String clusterId;
  private final JournalFileName name;
  private final List<OriginState> origins;
  private long snapshotId;
  private long seq;
  private long recordCount;
  private long sizeBytes;
  private Future<SnapshotPage> nextPage = Future.failedFuture("Not started");

  SnapshotWriter(
      RuntimeEnvironment env,
      ClusterKey key,
      String clusterId,
      JournalFileName name,
      List<OriginState> origins) {
    this.env = env;
    this.key = key;
    this.clusterId = clusterId;
    this.name = name;
    this.origins = new ArrayList<>(origins);
  }

  /// Returns the snapshot's size in bytes, once every origin has all of it.
  Future<Long> run() {
    return env.bus()
        .request(CatalogJournalContract.CREATE_SNAPSHOT, new CreateSnapshot())
        .compose(snapshot -> {
          snapshotId = snapshot.snapshotId();
          seq = snapshot.seq();
          nextPage = readPage(0);
          return SequentialFutures.repeat(this::writePage);
        })
        .map(_ -> SnapshotTrailer.of(clusterId, name.instanceId(), seq, recordCount))
        .compose(trailer -> append(trailer, true))
        .onSuccess(_ ->
            LOG.info(
                "Journal snapshot written seq={} bytes={} origins={}",
                seq,
                sizeBytes,
                origins.stream().map(OriginState::id).toList()))
        .map(_ -> sizeBytes);
  }

  private Future<SnapshotPage> readPage(long after) {
    return env.bus()
        .request(
            CatalogJournalContract.READ_SNAPSHOT,
            new ReadSnapshot(snapshotId, after, MAX_ROWS_PER_RECORD, MAX_RECORD_BYTES));
  }

  /// Returns whether another page follows. That one is read meanwhile, which shortens the catalog's
  /// transaction.
  private Future<Boolean> writePage() {
    return nextPage.compose(page -> {
      var next = page.nextAfter();
      if (next != null) {
        nextPage = readPage(next);
      }
      return env.compute(() -> toRecord(page))
          .compose(record -> append(record, false))
          .map(next != null);
    });
  }

  private JournalRecord toRecord(SnapshotPage page) {
    return new JournalRecord(
        JournalRecord.Kind.SNAPSHOT_PIECE,
        name.instanceId(),
        seq,
        recordCount++,
        page.rows().size(),
        JournalBodyCodec.encodeRows(
            clusterId,
            new JournalCipher(KeyRing.of(key), clusterId).encryptRows(seq, page.rows())));
  }

  private Future<?> append(JournalRecord record, boolean last) {
    return env.compute(() -> InlineBytes.of(record.encode(key)))
        .compose(bytes -> {
          long offset = sizeBytes;
          sizeBytes += bytes.sizeBytes();
          var appends = new ArrayList<Future<?>>();
          for (var origin : origins) {
            var incarnation =
                Objects.requireNonNull(origin.incarnation(), "origin has no incarnation");
            var request = new AppendJournal(name.fileName(), incarnation, offset, bytes, last);
            appends.add(
                env.bus()
                    .request(OriginJournalContract.APPEND_JOURNAL.at(origin.id()), request)
                    .recover(cause -> writeFailure(origin, cause)));
          }
          return Future.join(appends);
        });
  }

  private static <T> Future<T> writeFailure(OriginState origin, Throwable cause) {
    return Future.failedFuture(
        KintsugiException.unavailable(
                "Cannot write journal snapshot to origin %s: %s"
                    .formatted(origin.id(), KintsugiException.from(cause).text()))
            .withCause(cause));
  }
}
