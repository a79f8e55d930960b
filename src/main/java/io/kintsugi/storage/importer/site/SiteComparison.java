package io.kintsugi.storage.importer.site;

import static io.kintsugi.storage.importer.copy.DeletionRound.removalsOf;

import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntry;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogOutcome;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.storage.importer.copy.DeletionHold;
import io.kintsugi.storage.importer.copy.DeletionRound;
import io.kintsugi.storage.importer.copy.DeletionRound.Phase;
import io.kintsugi.storage.importer.copy.KeyComparison.Loss;
import io.kintsugi.storage.importer.site.ReplicaContext.ComparedKeys;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Compares buckets on the two sites, a page at a time. It only adds the keys that differ to the
/// backlog, so it cannot race with the feed.
///
/// Under [AbsenceRule#SPARE], the versions that the primary lacks go through a [DeletionRound]. A
/// comparison cannot tell a deletion from a loss, so its second walk has them kept, unless the
/// operator has confirmed their deletion.
final class SiteComparison {
  /// The state of the comparison of one bucket. The last three members are its [DeletionRound].
  ///
  /// @param intactThrough the first walk has found no loss up to this key
  /// @param phase null if 1.0.0-rc.3 has stored it
  record Scan(
      String after,
      String intactThrough,
      LossSurvey survey,
      @Nullable Phase phase,
      @Nullable DeletionHold hold,
      long allowance) {
    static Scan from(String key, DeletionRound round) {
      return new Scan(key, key, LossSurvey.EMPTY, round.phase(), round.hold(), round.allowance());
    }

    DeletionRound round() {
      var implied = allowance > 0 ? Phase.FOLLOWING : Phase.SURVEYING;
      return new DeletionRound(phase == null ? implied : phase, hold, allowance);
    }

    static Scan of(BacklogItem item) {
      return item.scan() == null
          ? from("", DeletionRound.start(null))
          : JsonCodec.decode(item.scan(), Scan.class);
    }

    BacklogItem storeIn(BacklogItem item) {
      var json = JsonCodec.encodeToString(this);
      return new BacklogItem(item.lane(), item.bucket(), "", item.since(), item.absence(), json);
    }
  }

  /// The position of the periodic comparison.
  ///
  /// @param after null once the bucket is done
  /// @param suspect a key of the next page that had lost a version when that was last read
  record Patrol(String bucket, @Nullable String after, @Nullable String suspect) {
    static final Patrol START = new Patrol("", null, null);
  }

  private final ReplicaContext replica;

  SiteComparison(ReplicaContext replica) {
    this.replica = replica;
  }

  /// Compares the next page of the entry's bucket.
  Future<BacklogOutcome> advance(BacklogEntry entry, FeedCursor cursor) {
    var item = entry.item();
    var scan = Scan.of(item);
    return replica
        .readRange(item.bucket(), scan.after(), cursor)
        .compose(page ->
            addDifferences(item, page)
                .compose(losses -> {
                  var after = page.more() ? page.keys().lastEntry().getKey() : "";
                  if (scan.round().phase().isSecondWalk()) {
                    return remove(entry, scan, after, losses);
                  }
                  var survey = losses.values().stream().reduce(scan.survey(), LossSurvey::plus);
                  var intact = removalsOf(survey) == 0 ? after : scan.intactThrough();
                  var next = new Scan(after, intact, survey, Phase.SURVEYING, scan.hold(), 0);
                  return Future.succeededFuture(
                      page.more() ? proceed(entry, next) : settle(entry, next));
                }));
  }

  /// Returns a survey of each key, without the losses that the backlog already accounts for.
  private Future<Map<String, LossSurvey>> addDifferences(BacklogItem scope, ComparedKeys page) {
    var differing =
        page.keys().entrySet().stream()
            .filter(pair -> pair.getValue().map(ReplicatedKey::differs).orElse(true))
            .map(pair -> found(scope, pair.getKey(), scope.absence()))
            .toList();
    return replica
        .add(differing)
        .map(added -> {
          var decided = Set.copyOf(added.decided());
          var surveys = new HashMap<String, LossSurvey>();
          page.keys()
              .forEach((key, pair) ->
                  pair.map(ReplicatedKey::comparison)
                      .ifPresent(comparison -> {
                        var losses = comparison.losses();
                        losses
                            .values()
                            .removeIf(loss -> loss == Loss.OVERWRITTEN || decided.contains(key));
                        surveys.put(key, comparison.survey(key, losses));
                      }));
          return surveys;
        });
  }

  /// If more is missing than was allowed, the rest is counted again.
  private Future<BacklogOutcome> remove(
      BacklogEntry entry, Scan scan, String after, Map<String, LossSurvey> losses) {
    var round = scan.round();
    losses.values().removeIf(survey -> removalsOf(survey) == 0);
    long removals = losses.values().stream().mapToLong(DeletionRound::removalsOf).sum();
    if (!round.allows(removals)) {
      return Future.succeededFuture(
          proceed(entry, Scan.from(scan.after(), DeletionRound.start(null))));
    }

    var absence = round.phase() == Phase.CONFIRMED ? AbsenceRule.DELETE : AbsenceRule.KEEP;
    var next = Scan.from(after, round.afterRemoving(removals));
    return replica
        .add(losses.keySet().stream().map(key -> found(entry.item(), key, absence)).toList())
        .map(after.isEmpty() ? new BacklogOutcome(entry, null) : proceed(entry, next));
  }

  private static BacklogOutcome settle(BacklogEntry entry, Scan scan) {
    var round = scan.round().settle(scan.survey(), DeletionRound.Circumstances.NONE);
    if (round.phase().isSecondWalk()) {
      return proceed(entry, Scan.from(scan.intactThrough(), round));
    }
    var hold = round.hold();
    if (hold == null) {
      return new BacklogOutcome(entry, null);
    }

    var bucket = entry.item().bucket();
    var message =
        "%s The deletion of %s versions is held. %s"
            .formatted(
                hold.reason().describe(),
                hold.versions(),
                hold.advice("kintsugi replication resume", bucket));
    var issue = new ImportIssue(ImportIssueCode.CONFLICT, bucket, null, null, message);
    var next = Scan.from(scan.intactThrough(), DeletionRound.start(hold));
    // Counting again ends the hold after a restore. It takes about two pages a minute.
    return new BacklogOutcome(
        new BacklogEntry(entry.id(), entry.revision(), next.storeIn(entry.item()), 0, issue),
        scan.hold() == null ? 2_000 : 30 * Math.max(1_000, scan.survey().copies()));
  }

  private static BacklogOutcome proceed(BacklogEntry entry, Scan next) {
    var issue = next.hold() == null ? null : entry.issue();
    return new BacklogOutcome(
        new BacklogEntry(entry.id(), entry.revision(), next.storeIn(entry.item()), 0, issue), 0L);
  }

  /// Compares one page of the periodic comparison. A loss that is seen twice is no change in
  /// flight, and starts a comparison of the whole bucket.
  Future<Patrol> patrol(Patrol at, FeedCursor cursor, Instant upTo) {
    var bucket = at.bucket();
    var after = at.after();
    if (after == null || replica.link.pausedBuckets().contains(bucket) || !replica.covers(bucket)) {
      return findBucketAfter(bucket)
          .compose(next -> {
            var name = next.orElse("");
            var item = BacklogItem.ofBucket(BacklogLane.SETTINGS, name, upTo, AbsenceRule.SPARE);
            return replica
                .add(next.isEmpty() || replica.paused().contains(name) ? List.of() : List.of(item))
                .map(next.isEmpty() ? Patrol.START : new Patrol(name, "", null));
          });
    }
    var whole = BacklogItem.ofBucket(BacklogLane.COMPARISON, bucket, upTo, AbsenceRule.SPARE);
    return replica
        .readRange(bucket, after, cursor)
        .compose(page ->
            addDifferences(whole, page)
                .compose(losses -> {
                  losses.values().removeIf(survey -> removalsOf(survey) == 0);
                  if (at.suspect() == null && !losses.isEmpty()) {
                    return Future.succeededFuture(
                        new Patrol(bucket, after, Collections.min(losses.keySet())));
                  }
                  return replica
                      .add(losses.containsKey(at.suspect()) ? List.of(whole) : List.of())
                      .map(
                          new Patrol(
                              bucket, page.more() ? page.keys().lastEntry().getKey() : null, null));
                }));
  }

  private Future<Optional<String>> findBucketAfter(String bucket) {
    return replica
        .listBuckets(bucket)
        .compose(page ->
            replica
                .buckets
                .list(null)
                .map(local ->
                    Stream.concat(
                            local.keySet().stream(), page.buckets().stream().map(SiteBucket::name))
                        .filter(name -> name.compareTo(bucket) > 0 && replica.covers(name))
                        .min(String::compareTo)));
  }

  private static BacklogItem found(BacklogItem scope, String key, AbsenceRule absence) {
    return BacklogItem.found(scope.bucket(), key, scope.since(), absence);
  }
}
