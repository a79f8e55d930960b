package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntry;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogOutcome;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.storage.importer.site.KeyApplier.KeyBatch;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Keeps an object from being deleted or overwritten on a replica while the primary has its data
/// under a name that the replica has yet to copy.
///
/// The primary looks that name up in its present state. It therefore does not matter how often the
/// object was renamed, how long ago, or how the replica has learned of it.
record RenameGuard(ReplicaContext replica, String bucket, FeedCursor cursor) {
  private static final long MIN_DELAY_MILLIS = 500;
  private static final long MAX_DELAY_MILLIS = 10_000;

  /// The primary's response for some keys.
  ///
  /// @param unknown the keys that did not fit into it
  private record NewNames(Map<String, String> byKey, List<String> unknown) {}

  /// Postpones the entries that must wait, and makes sure that their new names are in the backlog.
  /// An operator has confirmed those of [BacklogLane#FULL].
  Future<KeyBatch> holdBack(KeyBatch batch) {
    var keys = new HashMap<String, ReplicatedKey>();
    batch
        .pending()
        .forEach((entry, key) -> {
          if (entry.item().lane() != BacklogLane.FULL) {
            keys.put(entry.item().key(), key);
          }
        });
    return findNewNames(keys)
        .compose(names ->
            read(names.byKey().values())
                .compose(targets ->
                    findNewNames(targets)
                        .compose(further -> holdBack(batch, names, targets, further))));
  }

  private Future<KeyBatch> holdBack(
      KeyBatch batch, NewNames names, Map<String, ReplicatedKey> targets, NewNames further) {
    var awaited = new HashMap<BacklogEntry, BacklogItem>();
    batch
        .pending()
        .forEach((entry, key) -> {
          var name = names.byKey().get(entry.item().key());
          if (name == null) {
            return;
          }
          var target = targets.get(name);
          boolean waitsToo = further.byKey().containsKey(name) || further.unknown().contains(name);
          if (target == null || mustWait(key, target, waitsToo)) {
            awaited.put(
                entry, BacklogItem.found(bucket, name, entry.item().since(), AbsenceRule.SPARE));
          }
        });
    return replica
        .add(List.copyOf(awaited.values()))
        .map(added -> {
          var settled = new ArrayList<>(batch.settled());
          var pending = new LinkedHashMap<BacklogEntry, ReplicatedKey>();
          batch
              .pending()
              .forEach((entry, key) -> {
                var target = awaited.get(entry);
                if (names.unknown().contains(entry.item().key())) {
                  settled.add(new BacklogOutcome(entry, 0L));
                } else if (target == null) {
                  pending.put(entry, key);
                } else if (key.current().isPresent() && added.failing().contains(target.key())) {
                  // The new content must not stay without a copy, and the old may have no other.
                  pending.put(keeping(entry), key);
                } else {
                  settled.add(postpone(entry));
                }
              });
          return new KeyBatch(settled, pending, batch.heavy());
        });
  }

  /// Keys that have swapped their content would wait for each other. A write therefore waits for
  /// one that may be waiting itself only if that is the earlier of the two.
  private static boolean mustWait(ReplicatedKey key, ReplicatedKey target, boolean waitsToo) {
    if (target.hasCurrentContent()) {
      return false;
    }
    var written = key.current().map(SourceVersion::modified).orElse(Instant.MAX);
    return !waitsToo
        || target.current().map(each -> each.modified().isBefore(written)).orElse(true);
  }

  private Future<NewNames> findNewNames(Map<String, ReplicatedKey> keys) {
    var asked = new ArrayList<String>();
    var times = new ArrayList<Instant>();
    keys.forEach((name, key) ->
        key.outgoing()
            .ifPresent(version -> {
              asked.add(name);
              times.add(version.modified());
            }));
    if (asked.isEmpty()) {
      return Future.succeededFuture(new NewNames(Map.of(), List.of()));
    }
    return replica
        .client
        .histories(new ReadSiteHistories(bucket, asked, "", cursor, times))
        .map(page -> {
          var byKey = new HashMap<String, String>();
          for (var history : page.histories()) {
            Optional.ofNullable(history.newName())
                .ifPresent(name -> byKey.put(history.key(), name));
          }
          return new NewNames(byKey, asked.subList(page.histories().size(), asked.size()));
        });
  }

  /// Leaves out the keys whose histories are too long.
  private Future<Map<String, ReplicatedKey>> read(Collection<String> names) {
    var keys = new HashMap<String, ReplicatedKey>();
    return names.isEmpty()
        ? Future.succeededFuture(keys)
        : replica
            .readKeys(bucket, names.stream().distinct().toList(), cursor)
            .map(page -> {
              page.keys().forEach((name, key) -> key.ifPresent(found -> keys.put(name, found)));
              return keys;
            });
  }

  /// The longer an entry has waited, the less often it is looked at.
  private BacklogOutcome postpone(BacklogEntry entry) {
    var age = Duration.between(entry.item().since(), replica.term.clock().instant());
    return new BacklogOutcome(
        entry, Math.clamp(age.toMillis() / 10, MIN_DELAY_MILLIS, MAX_DELAY_MILLIS));
  }

  private static BacklogEntry keeping(BacklogEntry entry) {
    var old = entry.item();
    var absence = old.absence() == AbsenceRule.KEEP_LOCKED ? old.absence() : AbsenceRule.KEEP;
    var item = new BacklogItem(old.lane(), old.bucket(), old.key(), old.since(), absence, null);
    return new BacklogEntry(entry.id(), entry.revision(), item, entry.attempts(), entry.issue());
  }
}
