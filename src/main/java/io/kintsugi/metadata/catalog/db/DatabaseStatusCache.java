package io.kintsugi.metadata.catalog.db;

import io.kintsugi.common.sql.DatabaseSurvey;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.contract.node.DatabaseContract.DatabaseReport;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Lets the API, the metrics and the alerts of a node share one [DatabaseSurvey] at a time.
public final class DatabaseStatusCache {
  /// Shorter than [#MAX_AGE], so that surveys do not overlap.
  private static final Duration SURVEY_TIMEOUT = Duration.ofSeconds(4);

  private static final Duration MAX_AGE = Duration.ofSeconds(5);

  private final Context context;
  private final RuntimeEnvironment env;
  private final @Nullable PgConnectionConfig external;
  private @Nullable Future<DatabaseReport> latest;
  private long startedNanos;

  /// @param external null if the database is embedded
  public DatabaseStatusCache(
      Context context, RuntimeEnvironment env, @Nullable PgConnectionConfig external) {
    this.context = context;
    this.env = env;
    this.external = external;
  }

  public Future<DatabaseReport> get(@Nullable String pendingCheck) {
    if (external == null) {
      return Future.succeededFuture(new DatabaseReport(null, pendingCheck));
    }
    if (latest == null || env.nanos() - startedNanos > MAX_AGE.toNanos()) {
      startedNanos = env.nanos();
      latest =
          Future.fromCompletionStage(DatabaseSurvey.run(external, SURVEY_TIMEOUT), context)
              .map(survey -> new DatabaseReport(survey.toStatus(), null));
    }
    return latest;
  }
}
