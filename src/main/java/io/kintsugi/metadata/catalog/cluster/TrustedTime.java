package io.kintsugi.metadata.catalog.cluster;

import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;

/// One reading of the [TrustedClock], by which data expires and locks end.
///
/// @param now decides whether a fixed date has been reached
/// @param steady the date, unless it has jumped since the last tick
/// @param steadySince the date has not jumped since it showed this
public record TrustedTime(Instant now, Instant steady, Instant steadySince) {
  /// Returns a time that is not after the node's own date either.
  public static Future<TrustedTime> load(SqlConnection tx, Instant nodeDate) {
    var sql = "SELECT least(trusted, $1), least(steady, $1), steady_since FROM trusted_time";
    return Database.run(tx, sql, nodeDate.atOffset(ZoneOffset.UTC))
        .map(rows -> {
          var row = rows.iterator().next();
          return new TrustedTime(
              row.getOffsetDateTime(0).toInstant(),
              row.getOffsetDateTime(1).toInstant(),
              row.getOffsetDateTime(2).toInstant());
        });
  }

  /// Returns [#now] for a query that has selected `trusted_now()`.
  public static Instant nowOf(Row row, Instant nodeDate) {
    var trusted = row.getOffsetDateTime("trusted_now").toInstant();
    return trusted.isBefore(nodeDate) ? trusted : nodeDate;
  }

  /// Returns the reading that a confirmation of the date would give.
  public static TrustedTime confirmed(Instant date) {
    return new TrustedTime(date, date, date);
  }

  /// Returns how old something is at least. What is dated after the last jump has aged by the date.
  public Duration ageOf(Instant dated) {
    return Duration.between(dated, dated.isBefore(steadySince) ? now : steady);
  }
}
