package io.kintsugi.metadata.catalog.db;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.sql.DatabaseIntegrityCheck;
import io.kintsugi.common.sql.DatabaseIntegrityCheck.Depth;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.DatabaseDamaged;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Runs the [DatabaseIntegrityCheck] and the [MissingRowQuery] in the background, and before the
/// steps that would make the loss of rows permanent: journal snapshots and the removal of orphans.
///
/// A node starts before the pages of a large database have been read. Their first check begins
/// seconds later, and until it has passed, no background work acts on the absence of a row.
public final class CatalogIntegrityMonitor {
  /// The check occupies a core, which the first requests need while no code is compiled.
  private static final Duration FIRST_CHECK_DELAY = Duration.ofSeconds(3);

  private static final Duration MIN_PAUSE = Duration.ofMinutes(1);
  private static final Duration IDLE_PAUSE = Duration.ofHours(1);

  private static final Duration MIN_KEY_CHECK_PAUSE = Duration.ofSeconds(10);

  /// The pause as a multiple of the last check's duration.
  private static final int PAUSE_FACTOR = 100;

  private static final Duration COMPLETE_INTERVAL = Duration.ofDays(1);

  /// A check that takes longer is not repeated for every page of orphans.
  private static final Duration CHEAP_CHECK = Duration.ofSeconds(5);

  private static final Duration COSTLY_CHECK_VALIDITY = Duration.ofHours(1);

  /// The pause after a costly comparison of the tables, as a multiple of its duration.
  private static final int COMPARISON_PAUSE_FACTOR = 10;

  private final Context context;
  private final RuntimeEnvironment env;
  private final @Nullable PgConnectionConfig embedded;
  private final @Nullable Database compared;
  private final KeyedSerialExecutor checks = new KeyedSerialExecutor();
  private Duration lastDuration = Duration.ZERO;
  private long lastPassedNanos;
  private long nextCompleteNanos;
  private long nextKeyCheckNanos;
  private boolean checkingKeys;
  private boolean hasUncheckedPages;
  private Duration comparisonDuration = Duration.ZERO;
  private long nextComparisonNanos;
  private long comparedHorizon;

  /// @param embedded null for an external database, whose files are its operator's to check
  /// @param compared the database whose tables are compared, or null for none
  public CatalogIntegrityMonitor(
      Context context,
      RuntimeEnvironment env,
      @Nullable PgConnectionConfig embedded,
      @Nullable Database compared) {
    this.compared = compared;
    this.context = context;
    this.env = env;
    this.embedded = embedded;
    hasUncheckedPages = embedded != null;
    nextCompleteNanos = env.nanos() + Duration.ofHours(1).toNanos();
    nextKeyCheckNanos = env.nanos();
  }

  /// Starts the background checks.
  ///
  /// @param rebuilding tells whether to leave the tables to a rebuild, which may truncate them
  public void start(long databaseBytes, Supplier<Future<Boolean>> rebuilding) {
    hasUncheckedPages &= databaseBytes > DatabaseIntegrityCheck.STARTUP_BYTES;
    var job =
        new PeriodicJob(
                env, TaskKind.DATABASE_CHECK, () -> rebuilding.get().compose(this::checkUnless))
            .firstAfter(MIN_PAUSE)
            .pausing(() -> MIN_PAUSE.plus(lastDuration.multipliedBy(PAUSE_FACTOR)))
            .whenIdle(() -> hasUncheckedPages ? MIN_PAUSE : IDLE_PAUSE)
            .stalledAfter(COMPLETE_INTERVAL)
            .start();
    env.awaitNodeStart().onSuccess(_ -> checks.submit(this::compareSettings));
    if (hasUncheckedPages) {
      env.awaitNodeStart().onSuccess(_ -> env.after(FIRST_CHECK_DELAY, job::runNow));
    }
  }

  private Future<Void> checkUnless(boolean rebuilding) {
    if (rebuilding) {
      return PeriodicJob.defer("the catalog is being rebuilt");
    }
    boolean complete = env.nanos() - nextCompleteNanos >= 0;
    if (complete) {
      nextCompleteNanos = env.nanos() + COMPLETE_INTERVAL.toNanos();
    }
    return checks.submit(() ->
        complete
            ? check(Depth.COMPLETE, true).compose(_ -> compareTables())
            : check(hasUncheckedPages ? Depth.AFTER_START : Depth.PAGES, !hasUncheckedPages)
                .compose(_ -> compareSettings()));
  }

  /// Describes the check that follows a start, or returns null once it has passed.
  public @Nullable String pendingCheck() {
    return hasUncheckedPages
        ? "The database is still being checked for damage after the start"
        : null;
  }

  /// Passes on the failure of a lookup. If it has found nothing, the key may be lost together with
  /// its second copy, which only the pages can show.
  public <T> Future<T> onLookupFailed(Throwable cause) {
    if (!hasUncheckedPages && KintsugiException.from(cause).is(FailureCode.NOT_FOUND)) {
      checkKeys();
    }
    return Future.failedFuture(cause);
  }

  /// Starts a check of the keys if a lookup has found nothing, unless there was one recently.
  /// PostgreSQL reports no error for an index entry that points into a page of zeros.
  private void checkKeys() {
    long startNanos = env.nanos();
    if (checkingKeys || startNanos - nextKeyCheckNanos < 0) {
      return;
    }
    checkingKeys = true;
    check(Depth.KEYS, false)
        .onComplete(_ -> {
          long endNanos = env.nanos();
          checkingKeys = false;
          nextKeyCheckNanos =
              endNanos + MIN_KEY_CHECK_PAUSE.toNanos() + (endNanos - startNanos) * PAUSE_FACTOR;
        });
  }

  /// Fails with UNAVAILABLE unless a check that starts now finds the database intact.
  public Future<Void> requireIntact() {
    return checks.submit(() -> check(Depth.COMPLETE, false).compose(_ -> compareTables()));
  }

  /// Like [#requireIntact], but reads only the pages, and accepts a recent check of a large
  /// database.
  public Future<Void> requireRecentlyIntact() {
    return checks.submit(() ->
        lastDuration.compareTo(CHEAP_CHECK) > 0
                && env.nanos() - lastPassedNanos < COSTLY_CHECK_VALIDITY.toNanos()
            ? Future.<Void>succeededFuture()
            : check(Depth.PAGES, false));
  }

  /// Returns a transaction id below which no transaction can have missed a lost row, or fails with
  /// UNAVAILABLE. For a large database, this is the result of an earlier comparison, and the next
  /// one is started if it is due.
  public Future<Long> findIntactHorizon() {
    if (compared == null) {
      return Future.succeededFuture(Long.MAX_VALUE);
    }
    if (isComparisonCheap()) {
      // The comparison ahead of this one may turn out to be costly.
      return checks
          .submit(() -> isComparisonCheap() ? compareTables() : Future.<Void>succeededFuture())
          .map(_ -> comparedHorizon);
    }
    if (env.nanos() - nextComparisonNanos >= 0) {
      postponeComparison();
      checks.submit(this::compareTables);
    }
    return Future.succeededFuture(comparedHorizon);
  }

  private boolean isComparisonCheap() {
    return comparisonDuration.compareTo(CHEAP_CHECK) <= 0;
  }

  private void postponeComparison() {
    nextComparisonNanos = env.nanos() + comparisonDuration.toNanos() * COMPARISON_PAUSE_FACTOR;
  }

  /// Compares the journaled tables and the bucket documents with their copies.
  private Future<Void> compareSettings() {
    return compared == null
        ? Future.succeededFuture()
        : compared.query("SELECT require_journaled_tables()").mapEmpty();
  }

  private Future<Void> compareTables() {
    var db = compared;
    if (db == null) {
      return Future.succeededFuture();
    }
    long startNanos = env.nanos();
    return compareSettings()
        .compose(_ -> MissingRowQuery.run(db))
        .compose(result -> {
          if (result.missingRows() > 0) {
            return db.reportDamage(
                result.miscounted()
                    ? "the catalog has lost rows or miscounts the objects that share data, so garbage collection has stopped"
                    : "the catalog has lost rows of buckets, objects or shards");
          }
          comparedHorizon = result.horizon();
          comparisonDuration = Duration.ofNanos(env.nanos() - startNanos);
          postponeComparison();
          return Future.<Void>succeededFuture();
        });
  }

  private Future<Void> check(Depth depth, boolean throttled) {
    var address = embedded;
    if (address == null) {
      return Future.succeededFuture();
    }
    long startNanos = env.nanos();
    var result = new CompletableFuture<Void>();
    // Not a worker thread, because a check can take hours.
    Thread.ofVirtual()
        .name("database-check")
        .start(() -> {
          try {
            var damage = DatabaseIntegrityCheck.findDamage(address, depth, throttled);
            if (damage == null) {
              result.complete(null);
            } else {
              env.bus().publish(DatabaseContract.DAMAGED, new DatabaseDamaged(damage));
              result.completeExceptionally(
                  KintsugiException.unavailable(
                      "The database is damaged: " + damage, FailureReason.CATALOG));
            }
          } catch (SQLException | RuntimeException e) {
            result.completeExceptionally(
                KintsugiException.unavailable(
                        "Cannot check the database for damage: " + e.getMessage())
                    .withCause(e));
          }
        });
    return Future.fromCompletionStage(result, context)
        .onSuccess(_ -> {
          if (depth != Depth.KEYS) {
            lastPassedNanos = env.nanos();
            hasUncheckedPages = false;
          }
          if (depth == Depth.PAGES || depth == Depth.AFTER_START) {
            lastDuration = Duration.ofNanos(lastPassedNanos - startNanos);
          }
        });
  }
}
