package io.kintsugi.catalog.recovery;

import static io.kintsugi.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.contract.model.Segment;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.OffsetDateTime;
import java.util.List;

/// Restores the original commit times of segments that are inserted during journal replay.
final class SegmentCommitTimes {
  private final UnnestParameters params = new UnnestParameters(ID, TIME);

  void add(List<Segment> segments, OffsetDateTime at) {
    segments.forEach(segment -> params.add(SqlIds.uuid(segment.writeId()), at));
  }

  Future<?> apply(SqlConnection tx) {
    return Database.run(
        tx,
        "UPDATE segment s SET created = u.at FROM unnest($1::uuid[], $2::timestamptz[])"
            + " AS u(write_id, at) WHERE s.write_id = u.write_id",
        params.values());
  }
}
