package io.kintsugi.gc;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmGone;
import io.kintsugi.contract.catalog.CatalogGcContract.JudgeNames;
import io.kintsugi.contract.catalog.CatalogGcContract.ListRemnants;
import io.kintsugi.contract.catalog.CatalogGcContract.NameMoved;
import io.kintsugi.contract.catalog.CatalogGcContract.NamesJudged;
import io.kintsugi.contract.catalog.CatalogGcContract.NotePacks;
import io.kintsugi.contract.catalog.CatalogGcContract.NoteQuarantine;
import io.kintsugi.contract.catalog.CatalogGcContract.PackSeen;
import io.kintsugi.contract.catalog.CatalogGcContract.Remnant;
import io.kintsugi.contract.catalog.CatalogGcContract.SettleNames;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.ListQuarantine;
import io.kintsugi.contract.origin.OriginGcContract.NameTreated;
import io.kintsugi.contract.origin.OriginGcContract.NamesTreated;
import io.kintsugi.contract.origin.OriginGcContract.TreatNames;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Deletes garbage shards and quarantines, restores or deletes orphans on one origin.
///
/// For each page the catalog decides, the origin executes and the catalog records the result. After
/// a crash the next pass repeats the unconfirmed page.
final class OriginGcTask {
  private static final int NAMES_PER_PAGE = 64;
  private static final int NOTES_PER_PAGE = 1000;

  private final RuntimeEnvironment env;
  private final GcThrottle pace;
  private final String originId;
  private final GcTaskContext turn;
  private long freedNames;
  private long freedBytes;

  OriginGcTask(RuntimeEnvironment env, GcThrottle pace, String originId, GcTaskContext turn) {
    this.env = env;
    this.pace = pace;
    this.originId = originId;
    this.turn = turn;
  }

  long freedNames() {
    return freedNames;
  }

  long freedBytes() {
    return freedBytes;
  }

  Future<Void> run() {
    return removeRemnants(0)
        .compose(_ -> notePacks())
        .compose(_ -> noteQuarantine(null))
        .compose(_ -> judge(null));
  }

  /// @param failed the number of leading entries to skip because their deletion failed in this pass
  private Future<Void> removeRemnants(int failed) {
    return ask(
            CatalogGcContract.LIST_REMNANTS,
            new ListRemnants(turn.epoch(), originId, turn.incarnation(), failed, NAMES_PER_PAGE))
        .compose(page -> {
          var remnants = page.remnants();
          if (remnants.isEmpty()) {
            return Future.succeededFuture();
          }
          CrashPoint.COLLECT_LISTED.pass();
          long begun = env.nanos();
          return remove(remnants)
              .compose(gone ->
                  rest(files(remnants), begun)
                      .compose(_ -> removeRemnants(failed + remnants.size() - gone)));
        });
  }

  /// Only files count against the throttle. Packed shards need no origin I/O, and throttling
  /// millions of them would take days.
  private static int files(List<Remnant> remnants) {
    return (int) remnants.stream().filter(remnant -> !remnant.packed()).count();
  }

  /// Returns the number of shards deleted. A packed shard's space is freed later, with its pack.
  private Future<Integer> remove(List<Remnant> remnants) {
    var files = remnants.stream().filter(remnant -> !remnant.packed()).toList();
    var names = files.stream().map(OriginGcTask::name).toList();
    return treat(OriginGcContract.REMOVE_NAMES, names, false)
        .compose(treated -> {
          var gone = new ArrayList<>(remnants.stream().filter(Remnant::packed).toList());
          long bytes = 0;
          for (int i = 0; i < files.size(); i++) {
            var outcome = treated.get(i);
            if (outcome.done()) {
              gone.add(files.get(i));
              bytes += outcome.sizeBytes();
              freedNames += outcome.found() ? 1 : 0;
            }
          }
          freedBytes += bytes;
          CrashPoint.COLLECT_CLEARED.pass();
          return gone.isEmpty()
              ? Future.succeededFuture(0)
              : ask(
                      CatalogGcContract.CONFIRM_GONE,
                      new ConfirmGone(originId, turn.incarnation(), gone, bytes))
                  .map(_ -> gone.size());
        });
  }

  private static String name(Remnant remnant) {
    return StoragePaths.shard(
        WriteId.parse(remnant.writeId()), remnant.shardIndex(), WriteId.parse(remnant.attemptId()));
  }

  private Future<Void> notePacks() {
    return ask(OriginContract.LIST_PACKS.at(originId), new ListPacks(turn.incarnation()))
        .compose(response -> {
          var sealed =
              response.packs().stream()
                  .filter(pack -> !pack.open())
                  .map(pack -> new PackSeen(pack.name(), pack.sizeBytes()))
                  .toList();
          Future<Void> noted = Future.succeededFuture();
          for (int from = 0; from < sealed.size(); from += NOTES_PER_PAGE) {
            var some = sealed.subList(from, Math.min(sealed.size(), from + NOTES_PER_PAGE));
            noted =
                noted
                    .compose(_ -> ask(CatalogGcContract.NOTE_PACKS, new NotePacks(originId, some)))
                    .mapEmpty();
          }
          return noted;
        });
  }

  private Future<Void> noteQuarantine(@Nullable String after) {
    return ask(
            OriginGcContract.LIST_QUARANTINE.at(originId),
            new ListQuarantine(turn.incarnation(), after, NOTES_PER_PAGE))
        .compose(page -> {
          var next = page.nextAfter();
          return ask(CatalogGcContract.NOTE_QUARANTINE, new NoteQuarantine(originId, page.names()))
              .compose(_ -> next == null ? Future.succeededFuture() : noteQuarantine(next));
        });
  }

  private Future<Void> judge(@Nullable String after) {
    var request = new JudgeNames(turn.epoch(), originId, after, NAMES_PER_PAGE);
    return ask(CatalogGcContract.JUDGE_NAMES, request)
        .compose(judged -> {
          long begun = env.nanos();
          int names = judged.quarantine().size() + judged.restore().size() + judged.remove().size();
          if (names > 0) {
            CrashPoint.COLLECT_JUDGED.pass();
          }
          return carryOut(judged)
              .compose(_ -> names == 0 ? Future.succeededFuture() : rest(names, begun))
              .compose(_ -> {
                var next = judged.nextAfter();
                return next == null ? Future.succeededFuture() : judge(next);
              });
        });
  }

  private Future<Void> carryOut(NamesJudged judged) {
    return treat(OriginGcContract.RESTORE_NAMES, judged.restore(), true)
        .compose(restored ->
            treat(OriginGcContract.QUARANTINE_NAMES, judged.quarantine(), true)
                .compose(quarantined ->
                    treat(OriginGcContract.REMOVE_NAMES, judged.remove(), true)
                        .compose(removed -> settle(restored, quarantined, removed))));
  }

  private Future<Void> settle(
      List<NameTreated> restored, List<NameTreated> quarantined, List<NameTreated> removed) {
    var moved = new ArrayList<NameMoved>();
    var forgotten = new ArrayList<String>();
    long bytes = 0;
    long names = 0;
    for (var name : quarantined) {
      if (name.done() && name.found()) {
        moved.add(new NameMoved(name.name(), name.sizeBytes()));
      } else if (name.done()) {
        forgotten.add(name.name());
      }
    }
    restored.stream().filter(NameTreated::done).forEach(name -> forgotten.add(name.name()));
    for (var name : removed) {
      if (name.done()) {
        forgotten.add(name.name());
        bytes += name.sizeBytes();
        names += name.found() ? 1 : 0;
      }
    }
    freedNames += names;
    freedBytes += bytes;
    return moved.isEmpty() && forgotten.isEmpty()
        ? Future.succeededFuture()
        : ask(
                CatalogGcContract.SETTLE_NAMES,
                new SettleNames(originId, moved, forgotten, names, bytes))
            .mapEmpty();
  }

  private Future<List<NameTreated>> treat(
      RpcMethod<TreatNames, NamesTreated> call, List<String> names, boolean quarantined) {
    return names.isEmpty()
        ? Future.succeededFuture(List.of())
        : ask(call.at(originId), new TreatNames(turn.incarnation(), names, quarantined))
            .map(NamesTreated::names);
  }

  private Future<Void> rest(int names, long begun) {
    Promise<Void> rested = Promise.promise();
    env.after(pace.rest(names, env.nanos() - begun), rested::complete);
    return rested.future();
  }

  private <Q extends Record, A extends Record> Future<A> ask(RpcMethod<Q, A> call, Q request) {
    return turn.ask(env, call, request);
  }
}
