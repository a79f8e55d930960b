package io.kintsugi.common.sql;

import io.netty.util.AttributeKey;
import io.vertx.sqlclient.SqlConnection;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;

/// Tells when a pooled connection should check whether its cached plans still suit the tables. Even
/// a check that returns at once costs as much as a small write.
@NullMarked
public final class PlanCheckSchedule {
  private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final AttributeKey<Long> CHECKED_NANOS = AttributeKey.valueOf("plansCheckedNanos");

  private PlanCheckSchedule() {}

  /// Returns true at most twice a second for each connection.
  public static boolean claim(SqlConnection connection) {
    var checked = PgPoolFactory.pipelineOf(connection).channel().attr(CHECKED_NANOS);
    var lastNanos = checked.get();
    long nowNanos = System.nanoTime();
    if (lastNanos != null && nowNanos - lastNanos < INTERVAL_NANOS) {
      return false;
    }
    checked.set(nowNanos);
    return true;
  }
}
