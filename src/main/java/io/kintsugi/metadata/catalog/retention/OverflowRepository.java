package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.retention.OverflowContract.AssignOldest;
import io.kintsugi.contract.retention.OverflowContract.MeasureOutflow;
import io.kintsugi.contract.retention.OverflowContract.Outflow;
import io.kintsugi.contract.retention.OverflowContract.OverflowCursor;
import io.kintsugi.contract.retention.OverflowContract.OverflowPage;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.counter.SegmentPlacement;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.ObjectDeleter;
import io.kintsugi.metadata.catalog.object.StorageClassAssigner;
import io.kintsugi.metadata.catalog.object.StorageClassQuery;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;

/// Finds what a storage class is about to lose, and gives its oldest data to its overflow class.
final class OverflowRepository {
  private static final int PAGE_SIZE = 500;

  /// Finds the garbage, and what class `$1` holds although it is assigned to another.
  /// [SegmentPlacement] describes the text.
  private static final String FIND_LEAVING =
      """
      SELECT placement, shard_bytes
        FROM placement_count, string_to_array(split_part(placement, ' ', 1), ':') head
       WHERE CASE WHEN head[2] = $1 AND head[3] IS NOT NULL THEN target_class(head[3], '{}') <> $1
                  ELSE head[1] = 'dead' END
      """;

  /// Sums what class `$1` holds of the buckets that have left it. One placement stands for all of a
  /// version.
  private static final String SUM_FOLLOWING =
      """
      SELECT coalesce(sum(c.size_bytes::numeric * (head[1]::int + s.m) / head[1]::int), 0)::bigint
        FROM storage_class s, version_count c JOIN bucket b USING (bucket_id),
             LATERAL (SELECT string_to_array(split_part(placement, ' ', 1), ':') AS head
                        FROM placement_count WHERE placement_id = c.placement_ids[1] OFFSET 0) p
       WHERE s.name = $1 AND CASE WHEN head[2] = $1 AND head[3] IS NULL
                                  THEN target_class(NULL, b.settings) <> $1 END
      """;

  /// The size is that of the segment's whole version. It is null for a part of an open upload, and
  /// for data that belongs in another class already. The class is a range, so that no other index
  /// gives the order.
  private static final String FIND_OLDEST =
      """
      SELECT s.created, s.write_id, s.owner_id,
             (SELECT (v.size_bytes::numeric * s.shard_bytes * (s.k + s.m) / greatest(s.size_bytes, 1))::bigint
                FROM version v JOIN bucket b USING (bucket_id)
               WHERE v.version_id = s.owner_id AND target_class(v.storage_class, b.settings) = $1
                 AND NOT EXISTS (SELECT FROM pending_transition p WHERE p.write_id = s.write_id)) AS bytes
        FROM (SELECT * FROM segment
               WHERE live AND storage_class <> 'STANDARD' AND storage_class <= $1
                 AND (storage_class, created, write_id) > ($1, $2, $3)
               ORDER BY storage_class, created, write_id LIMIT %d) s
       ORDER BY s.created, s.write_id
      """
          .formatted(PAGE_SIZE);

  private final Database db;
  private final CounterUpdater counters;

  OverflowRepository(Database db, CounterUpdater counters) {
    this.db = db;
    this.counters = counters;
  }

  /// Reads one snapshot of the counters, in which a segment that moves is either waiting or
  /// garbage.
  Future<Outflow> measure(MeasureOutflow request) {
    var origins = Set.copyOf(request.originIds());
    return counters.readCurrent(tx ->
        Database.run(tx, SUM_FOLLOWING, request.storageClass())
            .map(rows -> rows.iterator().next().getLong(0))
            .compose(following ->
                Database.run(tx, FIND_LEAVING, request.storageClass())
                    .map(rows -> toOutflow(following, rows, origins))));
  }

  private static Outflow toOutflow(
      long followingBytes, RowSet<Row> placements, Set<String> origins) {
    long waitingBytes = followingBytes;
    long garbageBytes = 0;
    for (var row : placements) {
      var placement = SegmentPlacement.parse(row.getString(0));
      var copies = placement.shards().stream().flatMap(List::stream);
      long bytes =
          row.getLong(1) * copies.filter(copy -> origins.contains(copy.originId())).count();
      if (placement.isLive()) {
        waitingBytes += bytes;
      } else {
        garbageBytes += bytes;
      }
    }
    return new Outflow(waitingBytes, garbageBytes);
  }

  /// Is not repeated after a lost connection, which could assign twice as much.
  Future<OverflowPage> assignOldest(AssignOldest request) {
    var after = request.after();
    return db.inTransactionAtMostOnce(tx -> {
      Database.preferIndexOrder(tx);
      return StorageClassQuery.load(tx)
          .compose(classes -> {
            var chain = classes.overflowChain(request.storageClass());
            if (chain.size() < 2) {
              return Future.succeededFuture(new OverflowPage(0, 0, null));
            }
            return Database.run(
                    tx,
                    FIND_OLDEST,
                    request.storageClass(),
                    after == null ? OffsetDateTime.MIN : after.created().atOffset(ZoneOffset.UTC),
                    after == null ? new UUID(0, 0) : SqlIds.uuid(after.writeId()))
                .compose(rows -> assign(tx, request, rows, chain.get(1)));
          });
    });
  }

  private static Future<OverflowPage> assign(
      SqlConnection tx, AssignOldest request, RowSet<Row> segments, String target) {
    long wanted = Math.min(request.bytes(), ObjectDeleter.MAX_TRANSACTION_BYTES);
    var owners = new LinkedHashSet<UUID>();
    long bytes = 0;
    OverflowCursor last = null;
    for (var segment : segments) {
      last =
          new OverflowCursor(
              segment.getOffsetDateTime("created").toInstant(),
              SqlIds.hex(segment.getUUID("write_id")));
      var size = segment.getLong("bytes");
      if (size != null && owners.add(segment.getUUID("owner_id"))) {
        bytes += size;
      }
      if (bytes >= wanted) {
        break;
      }
    }
    var page = new OverflowPage(owners.size(), bytes, last);
    if (owners.isEmpty()) {
      return Future.succeededFuture(page);
    }
    var sequencer = new ChangeSequencer();
    return StorageClassAssigner.assign(tx, List.copyOf(owners), target, sequencer)
        .compose(_ -> LeaseRepository.requireEpoch(tx, RetentionContract.LEASE, request.epoch()))
        .compose(_ ->
            sequencer.isEmpty() ? Future.succeededFuture(page) : sequencer.append(tx).map(page));
  }
}
