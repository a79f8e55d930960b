package io.kintsugi.metadata.journal.recovery;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toSet;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.catalog.LostCommitContract;
import io.kintsugi.contract.catalog.LostCommitContract.DoubtedSession;
import io.kintsugi.contract.catalog.LostCommitContract.ImportLostCommits;
import io.kintsugi.contract.catalog.LostCommitContract.ListDoubtedSessions;
import io.kintsugi.contract.catalog.LostCommitContract.SettleSessions;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.recovery.UnjournaledVersionFinder.Findings;
import io.kintsugi.metadata.journal.recovery.UnjournaledVersionValidator.ValidationResult;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Searches the origins for the complete writes of sessions in doubt, and imports them while the
/// catalog is in service. As in a rebuild, they may or may not have been acknowledged.
///
/// The sessions stay open while a write may be on an origin that is down, or cannot be committed.
public final class LostCommitSearch {
  private static final Logger LOG = LoggerFactory.getLogger(LostCommitSearch.class);

  private static final int SESSION_ID_CHARS = 16;

  /// A search lists every shard, so it is repeated for a tenth of the time at most.
  private static final int PAUSE_FACTOR = 10;

  private static final Duration MIN_PAUSE = Duration.ofMinutes(1);

  private final LeaseTerm env;
  private final KeyRing keys;
  private Future<?> running = Future.succeededFuture();
  private long nextRepeatNanos;
  private @Nullable String problem;

  public LostCommitSearch(LeaseTerm env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
    nextRepeatNanos = env.nanos();
  }

  /// Describes a write that is held because it cannot be committed, or returns null.
  public @Nullable String problem() {
    return problem;
  }

  /// Starts a search if one is due, and completes when the running one has ended. Never fails.
  public Future<?> runIfDue() {
    if (running.isComplete()) {
      var list = new ListDoubtedSessions(env.node(), env.processId());
      running =
          env.bus()
              .request(LostCommitContract.LIST_DOUBTED_SESSIONS, list)
              .compose(doubted -> searchIfDue(doubted.sessions()))
              .onFailure(cause -> LOG.debug("Search for lost commits not completed", cause))
              .otherwiseEmpty();
    }
    return running;
  }

  private Future<Void> searchIfDue(List<DoubtedSession> sessions) {
    if (sessions.isEmpty()) {
      problem = null;
      return Future.succeededFuture();
    }
    return JournalRequests.listOrigins(env)
        .compose(origins ->
            sessions.stream().anyMatch(session -> isDue(session, origins))
                ? search(
                    sessions.stream().map(DoubtedSession::sessionId).collect(toSet()),
                    origins.stream().map(OriginState::id).collect(toSet()))
                : Future.succeededFuture());
  }

  /// Repeats a search once an origin that it has held is back, or was removed.
  private boolean isDue(DoubtedSession session, List<OriginState> origins) {
    var held = session.heldOrigins();
    var down = origins.stream().filter(o -> !o.owned()).map(OriginState::id).collect(toSet());
    return held == null || (!down.containsAll(held) && env.nanos() - nextRepeatNanos >= 0);
  }

  private Future<Void> search(Set<String> sessionIds, Set<String> originIds) {
    LOG.info(
        "Searching the origins for commits that the database may have lost sessions={}",
        sessionIds);
    long startNanos = env.nanos();
    return new UnjournaledVersionFinder(
            env, keys, writeId -> sessionIds.contains(writeId.substring(0, SESSION_ID_CHARS)))
        .search(originIds)
        .compose(this::importAll)
        .compose(held -> {
          if (!held.isEmpty()) {
            LOG.warn(
                "Garbage is kept until the search for lost commits is complete origins={}", held);
          }
          var settle = new SettleSessions(List.copyOf(sessionIds), List.copyOf(held));
          return env.bus().request(LostCommitContract.SETTLE_SESSIONS, settle);
        })
        .onFailure(cause ->
            LOG.warn(
                "Search for lost commits failed error={}", KintsugiException.from(cause).text()))
        .andThen(_ ->
            nextRepeatNanos =
                env.nanos() + MIN_PAUSE.toNanos() + (env.nanos() - startNanos) * PAUSE_FACTOR)
        .mapEmpty();
  }

  /// Returns the origins to hold.
  private Future<Set<String>> importAll(Findings findings) {
    Set<String> held = new TreeSet<>(findings.blockingOrigins());
    var byKey =
        findings.results().stream()
            .map(ValidationResult::version)
            .filter(Objects::nonNull)
            .collect(groupingBy(version -> version.bucket() + "/" + version.key()));
    problem = null;
    return SequentialFutures.forEach(
            List.copyOf(byKey.entrySet()), key -> importKey(key.getKey(), key.getValue(), held))
        .map(held);
  }

  private Future<?> importKey(String name, List<ImportVersion> versions, Set<String> held) {
    return env.bus()
        .request(LostCommitContract.IMPORT_LOST_COMMITS, new ImportLostCommits(versions))
        .onSuccess(result -> {
          if (result.reason() == null) {
            LOG.warn("Imported a complete write that the database did not have object={}", name);
          } else {
            LOG.info("Complete write not imported object={} reason=\"{}\"", name, result.reason());
          }
        })
        .otherwise(cause -> {
          var failure = KintsugiException.from(cause);
          // The copy of a version whose history has moved on is made again from its source.
          if (RetryPolicy.isRetryable(failure)
              || !ImportAttributes.isImported(versions.getLast().info().attributes())) {
            problem =
                "Cannot restore "
                    + name
                    + ", whose commit the database may have lost: "
                    + failure.text();
            versions.stream()
                .flatMap(version -> version.segments().stream())
                .flatMap(segment -> segment.locations().stream())
                .forEach(location -> held.add(location.originId()));
          }
          return null;
        });
  }
}
