package io.kintsugi.journal.write;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.MakeSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.format.JournalRecord;
import io.kintsugi.journal.JournalBodyCodec;
import io.kintsugi.journal.SnapshotTrailer;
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
  private static final int ROWS_MAX = 5_000;
  private static final int BYTES_MAX = 2 * 1024 * 1024;

  private final RuntimeEnvironment env;
  private final ClusterKey key;
  private final String cluster;
  private final JournalFileName name;
  private final List<OriginState> origins;
  private long seq;
  private long pieces;
  private long sizeBytes;

  SnapshotWriter(
      RuntimeEnvironment env,
      ClusterKey key,
      String cluster,
      JournalFileName name,
      List<OriginState> origins) {
    this.env = env;
    this.key = key;
    this.cluster = cluster;
    this.name = name;
    this.origins = new ArrayList<>(origins);
  }

  /// Completes when every origin has the complete snapshot.
  Future<SnapshotWriter> run() {
    return env.bus()
        .request(CatalogJournalContract.MAKE_SNAPSHOT, new MakeSnapshot())
        .compose(made -> {
          seq = made.seq();
          return page(0);
        })
        .onSuccess(_ ->
            LOG.info(
                "Journal snapshot written seq={} bytes={} origins={}",
                seq,
                sizeBytes,
                origins.stream().map(OriginState::id).toList()))
        .map(this);
  }

  private Future<?> page(long after) {
    return env.bus()
        .request(CatalogJournalContract.READ_SNAPSHOT, new ReadSnapshot(after, ROWS_MAX, BYTES_MAX))
        .compose(page -> append(piece(page), false).compose(_ -> next(page)));
  }

  private Future<?> next(SnapshotPage page) {
    var next = page.nextAfter();
    return next == null
        ? append(SnapshotTrailer.of(cluster, name.life(), seq, pieces), true)
        : page(next);
  }

  private JournalRecord piece(SnapshotPage page) {
    return new JournalRecord(
        JournalRecord.Kind.SNAPSHOT_PIECE,
        name.life(),
        seq,
        pieces++,
        page.rows().size(),
        JournalBodyCodec.rows(cluster, page.rows()));
  }

  private Future<?> append(JournalRecord record, boolean last) {
    return env.compute(() -> InlineBytes.of(record.encode(key)))
        .compose(bytes -> {
          long offset = sizeBytes;
          sizeBytes += bytes.sizeBytes();
          var appends = new ArrayList<Future<?>>();
          for (var origin : origins) {
            var incarnation = Objects.requireNonNull(origin.incarnation(), "origin has no incarnation");
            var request = new AppendJournal(name.fileName(), incarnation, offset, bytes, last);
            appends.add(
                env.bus()
                    .request(OriginJournalContract.APPEND_JOURNAL.at(origin.id()), request)
                    .recover(cause -> refused(origin, cause)));
          }
          return Future.all(appends);
        });
  }

  private static <T> Future<T> refused(OriginState origin, Throwable cause) {
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.UNAVAILABLE,
            "Cannot write journal snapshot to origin " + origin.id() + ": " + KintsugiException.from(cause).text()));
  }

  long seq() {
    return seq;
  }

  long sizeBytes() {
    return sizeBytes;
  }
}
