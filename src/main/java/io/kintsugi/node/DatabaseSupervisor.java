package io.kintsugi.node;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.GetJournal;
import io.kintsugi.contract.metadata.JournalContract.JournalView;
import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import io.kintsugi.contract.metadata.JournalContract.SyncJournal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.DatabaseDamaged;
import io.kintsugi.contract.node.DatabaseContract.RepairCause;
import io.kintsugi.contract.node.DatabaseContract.RepairStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.node.DatabaseReplacer.PendingRepair;
import io.vertx.core.Future;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repairs the embedded database of a single node: replaces one that is damaged or outdated, and
/// rebuilds the catalog in the new one.
///
/// A database that still answers is kept until a dry run has shown that the journal is complete,
/// because meanwhile it can authenticate the operator and deliver alerts. One that does not is
/// replaced at once, and the rebuild itself waits for the proof.
///
/// Runs on a thread of its own, since it stops and starts the verticles.
final class DatabaseSupervisor {
  private static final Logger LOG = LoggerFactory.getLogger(DatabaseSupervisor.class);
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration REBUILD_POLL_INTERVAL = Duration.ofMillis(200);

  /// An attempt reads the whole journal. It is repeated sooner if an origin changes.
  private static final Duration RETRY_INTERVAL = Duration.ofMinutes(1);

  /// A longer rebuild continues after the node has reported its listeners.
  private static final Duration STARTUP_WAIT = Duration.ofSeconds(60);

  private static final Duration STOP_WAIT = Duration.ofSeconds(20);

  /// What keeps the repair from proceeding.
  ///
  /// @param gap whether the operator can override it by accepting the loss of changes
  private record Obstacle(String text, boolean gap) {}

  private final MessageBus bus;
  private final EmbeddedPgServer server;
  private final DatabaseReplacer replacer;
  private final Consumer<Runnable> whileServicesStopped;
  private final Thread thread =
      Thread.ofPlatform().daemon().name("database-repair").unstarted(this::run);
  private final CountDownLatch settled = new CountDownLatch(1);
  private final CountDownLatch stopped = new CountDownLatch(1);
  private volatile @Nullable Obstacle obstacle;
  private volatile boolean gapAccepted;
  private volatile boolean replacing;
  private volatile boolean concurrentWriter;
  private List<String> attemptedOrigins = List.of();
  private long attemptedNanos;

  /// @param whileServicesStopped runs a step between stopping and starting the database's users
  DatabaseSupervisor(
      MessageBus bus,
      EmbeddedPgServer server,
      DatabaseReplacer replacer,
      Consumer<Runnable> whileServicesStopped) {
    this.bus = bus;
    this.server = server;
    this.replacer = replacer;
    this.whileServicesStopped = whileServicesStopped;
  }

  /// Returns once a repair that is due has ended, is waiting, or has reached a long rebuild.
  void start() {
    bus.handle(DatabaseContract.REPLACE, this::onReplaceRequested);
    bus.subscribe(JournalContract.WRITER_DETECTED, _ -> concurrentWriter = true);
    thread.start();
    try {
      while (!settled.await(STARTUP_WAIT.toMillis(), TimeUnit.MILLISECONDS) && replacing) {
        LOG.info("Waiting for the new database");
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  void requestStop() {
    stopped.countDown();
  }

  void stop() {
    requestStop();
    try {
      if (thread.isAlive() && !thread.join(STOP_WAIT)) {
        LOG.warn("Database repair is still running; the next start continues it");
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private Future<EmptyResponse> onReplaceRequested(StartRebuild request) {
    var current = obstacle;
    if (current != null && !(current.gap() && request.acceptGap())) {
      throw KintsugiException.of(
          FailureCode.CONFLICT,
          "Cannot replace the damaged database: " + current.text(),
          current.gap() ? FailureReason.JOURNAL_GAP : FailureReason.REBUILD);
    }
    gapAccepted = request.acceptGap();
    return Future.succeededFuture(new EmptyResponse());
  }

  private void run() {
    boolean again;
    do {
      again = false;
      try {
        again = step();
      } catch (KintsugiException e) {
        LOG.debug("Cannot determine the state of the database", e);
      } catch (IOException | RuntimeException e) {
        await(new Obstacle("the repair has failed: " + e, false));
      }
      var current = obstacle;
      bus.publish(
          DatabaseContract.REPAIR_REPORTED,
          new RepairStatus(current == null ? null : current.text(), replacer.state().completed()));
      if (!again) {
        settled.countDown();
      }
    } while (pause(again ? Duration.ZERO : POLL_INTERVAL));
    settled.countDown();
  }

  /// Returns false if the node is stopping.
  private boolean pause(Duration duration) {
    try {
      return !stopped.await(duration.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException _) {
      return false;
    }
  }

  /// Returns whether it made progress, so that the next step is due at once.
  private boolean step() throws IOException {
    var damage = server.damage();
    if (damage != null) {
      bus.publish(DatabaseContract.DAMAGED, new DatabaseDamaged(damage));
    }
    var journal =
        bus.request(JournalContract.GET_JOURNAL, new GetJournal()).otherwiseEmpty().await();
    if (damage != null || (journal != null && journal.state() == FenceCode.DAMAGED)) {
      return replace(RepairCause.DAMAGED, journal);
    }
    if (journal == null) {
      return false;
    }
    switch (journal.state()) {
      case READY -> {
        obstacle = null;
        if (journal.durableSeq() > 0) {
          replacer.recordInService();
        }
      }
      case BEHIND -> {
        return replacer.isJournaled()
            && !concurrentWriter
            && replace(RepairCause.OUTDATED, journal);
      }
      case LOST, REBUILDING -> {
        if (journal.state() == FenceCode.LOST
            && replacer.isJournaled()
            && replacer.state().pending() == null) {
          replacer.begin(new PendingRepair(RepairCause.MISSING, null, false, false));
        }
        var pending = replacer.state().pending();
        return pending != null
            && isAttemptDue(journal)
            && rebuild(new StartRebuild(false, pending.acceptGap(), false));
      }
      default -> {}
    }
    return false;
  }

  private boolean replace(RepairCause cause, @Nullable JournalView journal) throws IOException {
    if (!replacer.hasJournal() && (journal == null || journal.durableSeq() == 0)) {
      return await(new Obstacle(DatabaseReplacer.NO_JOURNAL, false));
    }
    var limit = replacer.findLimit();
    if (limit != null) {
      return await(new Obstacle(limit, false));
    }
    boolean acceptGap = gapAccepted;
    if (journal != null && isReadable()) {
      if (!acceptGap && !isAttemptDue(journal)) {
        return false;
      }
      bus.request(JournalContract.SYNC, new SyncJournal()).otherwiseEmpty().await();
      if (!acceptGap && !rebuild(new StartRebuild(true, false, true))) {
        return false;
      }
    }
    if (!pause(Duration.ZERO)) {
      return false;
    }
    LOG.error("Replacing the database cause={}", cause.label());
    obstacle = null;
    gapAccepted = false;
    replacing = true;
    try {
      whileServicesStopped.accept(() -> {
        try {
          server.replaceDatabase(() -> replacer.setAside(cause, acceptGap));
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      });
    } finally {
      replacing = false;
    }
    return true;
  }

  /// Returns whether the database can still answer what a dry run asks.
  private boolean isReadable() {
    return Future.all(
            bus.request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState()),
            bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows()))
        .map(true)
        .otherwise(false)
        .await();
  }

  private boolean isAttemptDue(JournalView journal) {
    var running = journal.rebuild();
    if (running != null && running.ended() == null) {
      return false;
    }
    var current = obstacle;
    return current == null
        || !current.gap()
        || !describeOrigins().equals(attemptedOrigins)
        || System.nanoTime() - attemptedNanos > RETRY_INTERVAL.toNanos();
  }

  private List<String> describeOrigins() {
    return bus.request(OriginContract.LIST_ORIGINS, new ListOrigins()).await().origins().stream()
        .map(origin -> origin.id() + " " + origin.online() + " " + origin.marker())
        .toList();
  }

  /// Runs a rebuild or a dry run, and returns whether it has succeeded.
  private boolean rebuild(StartRebuild request) {
    attemptedOrigins = describeOrigins();
    var view =
        requireNonNull(bus.request(JournalContract.START_REBUILD, request).await().rebuild());
    while (view.ended() == null) {
      if (!pause(REBUILD_POLL_INTERVAL)) {
        return false;
      }
      var next = bus.request(JournalContract.GET_JOURNAL, new GetJournal()).await().rebuild();
      // The operator's own rebuild, which may accept a gap, proves nothing.
      if (next == null || !next.started().equals(view.started())) {
        return false;
      }
      view = next;
    }
    attemptedNanos = System.nanoTime();
    if (view.error() == null && (view.gaps().isEmpty() || request.acceptGap())) {
      obstacle = null;
      return true;
    }
    var problem =
        requireNonNullElse(
            view.error(), "Changes " + view.gaps() + " are not on any reachable origin.");
    return await(
        new Obstacle(
            "the journal is not provably complete. The node rebuilds by itself when the missing origins return. If they are lost, run 'kintsugi rebuild-catalog --accept-gap'. "
                + problem,
            true));
  }

  /// Records what the repair is waiting for, and returns false.
  private boolean await(Obstacle next) {
    if (!Objects.equals(obstacle, next)) {
      LOG.error("Catalog stays fenced reason=\"{}\"", next.text());
    }
    obstacle = next;
    return false;
  }
}
