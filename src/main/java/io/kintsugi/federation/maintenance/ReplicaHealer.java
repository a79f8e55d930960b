package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.CopyMended;
import io.kintsugi.contract.TreeMaintenanceContract.Damage;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileSyncContract.FileRefreshed;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.maintenance.ReplicaHealPlan.Remedy;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repairs corrupt replicas of federated files, one at a time per origin.
///
/// The corrupt file and the donor are hashed again before the copy, and the result is hashed after
/// it. If the tree's policy disables healing, corruption is only reported.
public final class ReplicaHealer {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaHealer.class);
  private static final Duration LOOK_EVERY = Duration.ofMinutes(1);
  private static final Duration REST_MAX = Duration.ofHours(1);

  /// Limit per origin. The next poll picks up any overflow.
  private static final int WAITING_MAX = 1_000;

  private static final Duration SOON = Duration.ofMillis(1);

  private final TreeMaintenanceContext trees;
  private final CorruptReplicaRegistry rots;
  private final RuntimeEnvironment env;
  private final Map<String, Queue<Damage>> waiting = new HashMap<>();
  private final Set<String> queued = new HashSet<>();
  private final Set<String> busy = new HashSet<>();

  private final PerKeyBackoff rests;

  public ReplicaHealer(TreeMaintenanceContext trees, CorruptReplicaRegistry rots) {
    this.trees = trees;
    this.rots = rots;
    env = trees.env();
    rests = new PerKeyBackoff(env::nanos, REST_MAX);
  }

  public void start() {
    rots.whenFound(this::want);
    look();
    env.every(LOOK_EVERY, this::look);
  }

  private void look() {
    rots.load()
        .onFailure(cause -> LOG.debug("Failed to load corrupt replicas: error={}", KintsugiException.from(cause).text()))
        .onComplete(_ -> {
          var known = rots.known();
          rests.retain(known.stream().map(ReplicaHealer::id).collect(Collectors.toSet()));
          known.stream().filter(damage -> rests.isOver(id(damage))).forEach(this::want);
        });
  }

  public void hasten() {
    rests.clear();
    look();
  }

  private static String id(Damage damage) {
    return damage.originId() + "\0" + damage.path();
  }

  private void want(Damage damage) {
    var queue = waiting.computeIfAbsent(damage.originId(), _ -> new ArrayDeque<>());
    if (queue.size() < WAITING_MAX && queued.add(id(damage))) {
      queue.add(damage);
      next(damage.originId());
    }
  }

  public boolean isBusy() {
    return !busy.isEmpty();
  }

  private void next(String originId) {
    var queue = waiting.get(originId);
    if (queue == null || busy.contains(originId)) {
      return;
    }
    var damage = queue.poll();
    if (damage == null) {
      waiting.remove(originId);
      return;
    }
    busy.add(originId);
    Future.<Void>succeededFuture()
        .compose(_ -> treat(damage))
        .recover(cause -> {
          rots.become(damage, Damage.FAILED, KintsugiException.from(cause).text());
          LOG.warn(
              "Failed to heal replica: origin={} path={} error={}",
              damage.originId(),
              damage.path(),
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        })
        .onComplete(_ -> {
          queued.remove(id(damage));
          rests.begin(id(damage), damage.state());
          // Continue from a timer, because synchronous completions could overflow the stack.
          env.after(
              SOON,
              () -> {
                busy.remove(originId);
                next(originId);
              });
        });
  }

  private Future<Void> treat(Damage damage) {
    var places = trees.of(damage.originId(), damage.path());
    if (places.isEmpty()) {
      // No tree contains the file now, but a future one may.
      rots.forget(damage);
      return Future.succeededFuture();
    }
    var place = places.getFirst();
    return trees
        .finder()
        .copies(place.tree(), place.key())
        .compose(found -> {
          if (found.deed() != null) {
            // Replaying the pending write intent takes precedence over healing.
            return become(damage, Damage.WAITING, "A write or delete of this key is pending");
          }
          var remedy =
              ReplicaHealPlan.of(
                  damage.originId(),
                  damage.path(),
                  found.seen(),
                  found.silent(),
                  trees.origins().nearestFirst());
          return switch (remedy) {
            case Remedy.Gone() -> {
              rots.forget(damage);
              yield Future.succeededFuture();
            }
            case Remedy.Silent(var why) -> become(damage, Damage.WAITING, why);
            case Remedy.Reread(var copy) -> reread(place.tree(), copy);
            case Remedy.Heal heal -> heal(damage, place, heal, found.silent());
          };
        });
  }

  private Future<Void> become(Damage damage, String state, String reason) {
    rots.become(damage, state, reason);
    return Future.succeededFuture();
  }

  /// Hashes the replica again. The verifier reports it again if it is still corrupt.
  private Future<Void> reread(Tree tree, FileReplica copy) {
    return trees.proving().proveNow(copy, tree.cared().bytesPerSecond()).mapEmpty();
  }

  private Future<Void> heal(
      Damage damage,
      TreeMaintenanceContext.Place place,
      Remedy.Heal heal,
      Map<String, String> silent) {
    if (heal.donors().isEmpty()) {
      return silent.isEmpty()
          ? become(damage, Damage.UNMENDABLE, "No other replica has the expected content")
          : become(damage, Damage.WAITING, "No reachable replica has the expected content; unreachable origins: " + silent);
    }
    if (!place.tree().cared().mends()) {
      return become(
          damage,
          Damage.FOUND,
          "Healing is disabled for " + place.tree().name() + " (mirror is off); the replica on " + heal.donors().getFirst().source().originId() + " may be intact");
    }
    rots.become(damage, Damage.MENDING, "Confirming the corruption");
    long rate = place.tree().cared().bytesPerSecond();
    // Confirm the corruption with a second read before overwriting anything.
    return trees
        .proving()
        .proveNow(heal.copy(), rate)
        .compose(again ->
            again.rotSha256() == null
                ? Future.succeededFuture()
                : donor(heal.donors(), heal.sha256(), rate)
                    .compose(donor -> bring(damage, place, heal, donor)));
  }

  /// Hashes the donors in order and returns the first with the expected content.
  private Future<FileReplica> donor(List<FileReplica> donors, String sha256, long rate) {
    if (donors.isEmpty()) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.CORRUPT, "No other replica has the expected content"));
    }
    var donor = donors.getFirst();
    var rest = donors.subList(1, donors.size());
    return trees
        .proving()
        .proveNow(donor, rate)
        .map(record -> record.rotSha256() == null && record.sha256().equals(sha256))
        .recover(cause -> {
          LOG.info(
              "Failed to read donor replica: origin={} path={} error={}",
              donor.source().originId(),
              donor.path(),
              KintsugiException.from(cause).text());
          return Future.succeededFuture(false);
        })
        .compose(right -> right ? Future.succeededFuture(donor) : donor(rest, sha256, rate));
  }

  private Future<Void> bring(
      Damage damage, TreeMaintenanceContext.Place place, Remedy.Heal heal, FileReplica donor) {
    var copy = heal.copy();
    long rate = place.tree().cared().bytesPerSecond();
    rots.become(damage, Damage.MENDING, "Copying from " + donor.source().originId());
    var order =
        new FileSyncClient.Order(copy.source(), copy.path(), copy, true, donor, Trust.SOURCE_ONLY);
    return trees
        .refresh()
        .run(order, rate)
        .compose(told ->
            confirm(copy, heal.sha256(), told.stamp(), rate)
                .map(record -> mended(place, copy, donor, told)));
  }

  /// Reads back the healed file. The expected hash is recorded first, so that a bad copy is marked
  /// corrupt under its new fingerprint too.
  ///
  /// @param published the fingerprint of the published file, or null if unknown
  private Future<FileRecord> confirm(
      FileReplica copy, String sha256, @Nullable FileStamp published, long rate) {
    var id = copy.source().originId();
    var proving = trees.proving();
    var standing =
        published == null
            ? proving.look(id, copy.path())
            : proving.expect(id, copy.path(), published, sha256).map(published);
    return standing
        .compose(stamp ->
            proving.proveNow(
                new FileReplica(copy.source(), copy.order(), copy.path(), stamp, null), rate))
        .map(record -> {
          if (record.rotSha256() != null || !record.sha256().equals(sha256)) {
            throw KintsugiException.of(
                FailureCode.CORRUPT, "The healed replica does not match the expected hash");
          }
          return record;
        });
  }

  private Void mended(
      TreeMaintenanceContext.Place place, FileReplica copy, FileReplica donor, FileRefreshed told) {
    LOG.info(
        "Replica healed: tree={} key={} origin={} path={} from={} movedBytes={} backup={}",
        place.tree().name(),
        place.key(),
        copy.source().originId(),
        copy.path(),
        donor.source().originId(),
        told.movedBytes(),
        told.keptAs());
    env.bus()
        .publish(
            TreeMaintenanceContract.COPY_MENDED,
            new CopyMended(
                place.tree().name(),
                place.key(),
                copy.source().originId(),
                copy.path(),
                CopyMended.MENDED,
                donor.source().originId(),
                told.sizeBytes(),
                told.sentBytes(),
                told.movedBytes(),
                told.keptAs()));
    return null;
  }
}
