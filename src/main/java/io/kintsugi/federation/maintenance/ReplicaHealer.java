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

/// Mends rotten copies, one after the other on each origin, with the bytes of others that were read
/// just before and found to be what they should be. Where its tree does not say so, it only tells.
public final class ReplicaHealer {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaHealer.class);
  private static final Duration LOOK_EVERY = Duration.ofMinutes(1);
  private static final Duration REST_MAX = Duration.ofHours(1);

  /// Of one origin. What finds no room comes with the next look.
  private static final int WAITING_MAX = 1_000;

  private static final Duration SOON = Duration.ofMillis(1);

  private final TreeMaintenanceContext trees;
  private final CorruptReplicaRegistry rots;
  private final RuntimeEnvironment env;
  private final Map<String, Queue<Damage>> waiting = new HashMap<>();
  private final Set<String> queued = new HashSet<>();
  private final Set<String> busy = new HashSet<>();

  /// What could not be mended is tried again later and later.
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
        .onFailure(cause -> LOG.debug("rot not read: {}", KintsugiException.from(cause).text()))
        .onComplete(_ -> {
          var known = rots.known();
          rests.retain(known.stream().map(ReplicaHealer::id).collect(Collectors.toSet()));
          known.stream().filter(damage -> rests.isOver(id(damage))).forEach(this::want);
        });
  }

  /// What somebody asked for is not rested from.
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
              "rot not mended origin={} path={} reason={}",
              damage.originId(),
              damage.path(),
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        })
        .onComplete(_ -> {
          queued.remove(id(damage));
          rests.begin(id(damage), damage.state());
          // Not from here: very many that end at once would pile up on the stack.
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
      // No tree shows it any more, but one may again.
      rots.forget(damage);
      return Future.succeededFuture();
    }
    var place = places.getFirst();
    return trees
        .finder()
        .copies(place.tree(), place.key())
        .compose(found -> {
          if (found.deed() != null) {
            // What was written or deleted last is on its way there, and knows what it may replace.
            return become(damage, Damage.WAITING, "a change of the key is on its way there");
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

  /// Whatever it is now is told by who reads it; rot that is there still comes back from there.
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
          ? become(damage, Damage.UNMENDABLE, "no other copy has the bytes that it should have")
          : become(damage, Damage.WAITING, "no copy has the bytes that it should have; " + silent);
    }
    if (!place.tree().cared().mends()) {
      return become(
          damage,
          Damage.FOUND,
          "mirror of "
              + place.tree().name()
              + " is off; a copy on "
              + heal.donors().getFirst().source().originId()
              + " may be right");
    }
    rots.become(damage, Damage.MENDING, "is read again");
    long rate = place.tree().cared().bytesPerSecond();
    // Nothing gives way on the word of one reading.
    return trees
        .proving()
        .proveNow(heal.copy(), rate)
        .compose(again ->
            again.rotSha256() == null
                ? Future.succeededFuture()
                : donor(heal.donors(), heal.sha256(), rate)
                    .compose(donor -> bring(damage, place, heal, donor)));
  }

  /// The first copy that was read just now and has these bytes.
  private Future<FileReplica> donor(List<FileReplica> donors, String sha256, long rate) {
    if (donors.isEmpty()) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.CORRUPT, "no other copy has the bytes that it should have"));
    }
    var donor = donors.getFirst();
    var rest = donors.subList(1, donors.size());
    return trees
        .proving()
        .proveNow(donor, rate)
        .map(record -> record.rotSha256() == null && record.sha256().equals(sha256))
        .recover(cause -> {
          LOG.info(
              "copy not read origin={} path={} reason={}",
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
    rots.become(damage, Damage.MENDING, "from " + donor.source().originId());
    var order =
        new FileSyncClient.Order(copy.source(), copy.path(), copy, true, donor, Trust.SOURCE_ONLY);
    return trees
        .refresh()
        .run(order, rate)
        .compose(told ->
            confirm(copy, heal.sha256(), told.stamp(), rate)
                .map(record -> mended(place, copy, donor, told)));
  }

  /// What lies there now is read whole. Should it not be what was meant to be brought, it is known
  /// to be rotten under its new stamp, too.
  ///
  /// @param published null: it is not certain what was published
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
                FailureCode.CORRUPT, "what was brought is not what it should be");
          }
          return record;
        });
  }

  private Void mended(
      TreeMaintenanceContext.Place place, FileReplica copy, FileReplica donor, FileRefreshed told) {
    LOG.info(
        "rot mended tree={} key={} origin={} path={} from={} movedBytes={} kept={}",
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
