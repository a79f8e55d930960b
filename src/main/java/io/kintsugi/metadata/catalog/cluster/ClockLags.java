package io.kintsugi.metadata.catalog.cluster;

import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.List;

/// The times that the database's clock showed while it was behind. Data with such a time may be
/// younger than it seems, so its age counts from the correction of the clock.
///
/// A step back alone does not tell which of the two times was wrong. It counts as a lag once the
/// clock has jumped over the earlier time again, and is forgotten if the clock gets there by
/// running.
public final class ClockLags {
  /// Run in this order with each check of the clock, before its mark can be reset.
  static final List<String> TRACK =
      List.of(
          """
          INSERT INTO clock_lag (mark, first_shown, last_shown)
          SELECT latest, now(), now() FROM clock_mark WHERE latest > now() + interval '1 hour'
          ON CONFLICT (mark) DO UPDATE SET corrected = NULL
          """,
          """
          UPDATE clock_lag SET first_shown = least(first_shown, now()),
                               last_shown = greatest(last_shown, now())
           WHERE corrected IS NULL AND now() < mark
          """,
          """
          DELETE FROM clock_lag
           WHERE corrected IS NULL AND now() >= mark AND now() < last_shown + interval '1 hour'
          """,
          "UPDATE clock_lag SET corrected = now() WHERE corrected IS NULL AND now() >= mark");

  /// The margins cover the time between two checks. A correction counts before a check has seen it.
  private static final String LOAD =
      """
      SELECT first_shown - interval '5 minutes', last_shown + interval '5 minutes',
             coalesce(corrected, now())
        FROM clock_lag
       WHERE now() >= coalesce(corrected, mark) ORDER BY 3 DESC
      """;

  private record Lag(Instant first, Instant last, Instant corrected) {}

  private final List<Lag> lags;

  private ClockLags(List<Lag> lags) {
    this.lags = lags;
  }

  public static Future<ClockLags> load(SqlConnection tx) {
    return Database.run(tx, LOAD)
        .map(rows ->
            new ClockLags(
                SqlRows.map(
                    rows,
                    row ->
                        new Lag(
                            row.getOffsetDateTime(0).toInstant(),
                            row.getOffsetDateTime(1).toInstant(),
                            row.getOffsetDateTime(2).toInstant()))));
  }

  /// Returns the latest moment at which the clock may have shown this time. It is never earlier,
  /// whatever lags a former primary has passed on.
  public Instant latestMomentOf(Instant shown) {
    for (var lag : lags) {
      if (!shown.isBefore(lag.first()) && !shown.isAfter(lag.last())) {
        return lag.corrected().isAfter(shown) ? lag.corrected() : shown;
      }
    }
    return shown;
  }
}
