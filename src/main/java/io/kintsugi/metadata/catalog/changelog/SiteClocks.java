package io.kintsugi.metadata.catalog.changelog;

import io.kintsugi.contract.catalog.CatalogClockContract.AdoptClock;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockLag;
import io.kintsugi.contract.catalog.CatalogClockContract.SiteClock;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.Objects;

/// Carries the trusted time and the clock lags of a primary over to its replica, whose objects have
/// the dates of the primary's clock.
public final class SiteClocks {
  private static final String READ =
      """
      SELECT trusted, lag.* FROM trusted_time
        LEFT JOIN (SELECT * FROM clock_lag ORDER BY mark DESC LIMIT %d) lag ON true
      """
          .formatted(SiteClock.MAX_LAGS);

  /// A few seconds are noise, as in `tick_clock`. The rest counts as a jump of the date, so that
  /// all present objects age by the trusted time.
  private static final String HOLD_BACK =
      """
      UPDATE trusted_clock SET trusted = shown - $1::bigint * interval '1 ms', setback = DEFAULT,
                               steady_since = greatest(steady_since, shown)
       WHERE trusted > shown - ($1::bigint - 5000) * interval '1 ms'
      """;

  /// A lag that the other site has not corrected ends now, if this site's date is past its mark.
  private static final String ADD_LAG =
      """
      INSERT INTO clock_lag (mark, first_shown, last_shown, corrected)
      SELECT $1::text::timestamptz, $2::text::timestamptz, $3::text::timestamptz,
             least($4::text::timestamptz, now())
       WHERE $4::text IS NOT NULL OR $1::text::timestamptz <= now()
      ON CONFLICT (mark) DO NOTHING
      """;

  private SiteClocks() {}

  public static Future<SiteClock> read(Database db) {
    return db.query(READ)
        .map(rows ->
            new SiteClock(
                timeOf(rows.iterator().next(), "trusted"),
                rows.stream()
                    .filter(row -> row.getValue("mark") != null)
                    .map(SiteClocks::toLag)
                    .toList()));
  }

  private static ClockLag toLag(Row row) {
    return new ClockLag(
        timeOf(row, "mark"),
        timeOf(row, "first_shown"),
        timeOf(row, "last_shown"),
        SqlRows.instantOrNull(row, "corrected"));
  }

  private static Instant timeOf(Row row, String column) {
    return row.getOffsetDateTime(column).toInstant();
  }

  public static Future<?> adopt(SqlConnection tx, AdoptClock other) {
    return Database.run(tx, HOLD_BACK, other.behindMillis())
        .compose(_ -> SequentialFutures.forEach(other.lags(), lag -> add(tx, lag)));
  }

  private static Future<?> add(SqlConnection tx, ClockLag lag) {
    return Database.run(
        tx,
        ADD_LAG,
        lag.mark().toString(),
        lag.first().toString(),
        lag.last().toString(),
        Objects.toString(lag.corrected(), null));
  }
}
