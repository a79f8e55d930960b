package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.Damage;
import io.kintsugi.contract.TreeMaintenanceContract.RotFound;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract.ListRotten;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileReplica;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tracks corrupt replicas and their heal state in memory. Corruption is also stored in the catalog
/// so that it survives a restart; findings made during a catalog outage are saved afterwards.
public final class CorruptReplicaRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(CorruptReplicaRegistry.class);
  private static final int PAGE = 1_000;

  /// Further corrupt replicas remain only in the catalog until capacity is available.
  private static final int KNOWN_MAX = 20_000;

  /// The file has disappeared. It stays tracked because it may return unchanged.
  private static final String GONE = "gone";

  private final RuntimeEnvironment env;
  private final Map<FileName, Damage> damages = new HashMap<>();

  /// Findings that could not be saved to the catalog yet.
  private final Map<FileName, SaveFileRecord> unkept = new HashMap<>();

  private Consumer<Damage> listener = _ -> {};
  private boolean loaded;
  private boolean catchingUp;

  public CorruptReplicaRegistry(RuntimeEnvironment env) {
    this.env = env;
  }

  public void start(long tickMillis) {
    env.every(Duration.ofMillis(tickMillis), this::catchUp);
  }

  void whenFound(Consumer<Damage> ear) {
    listener = ear;
  }

  private void catchUp() {
    if (catchingUp || (loaded && unkept.isEmpty())) {
      return;
    }
    catchingUp = true;
    (loaded ? keep() : load())
        .onFailure(
            cause -> LOG.debug("Failed to synchronize corrupt replicas with the catalog: error={}", KintsugiException.from(cause).text()))
        .onComplete(_ -> catchingUp = false);
  }

  private Future<Void> keep() {
    Future<Void> done = Future.succeededFuture();
    for (var request : List.copyOf(unkept.values())) {
      done =
          done.compose(_ ->
              env.bus()
                  .request(CatalogTreeContract.SAVE_FILE_RECORD, request)
                  .onSuccess(this::proved)
                  .mapEmpty());
    }
    return done;
  }

  /// Loads the corrupt replicas in the catalog, including those found by other nodes.
  Future<Void> load() {
    if (damages.size() >= KNOWN_MAX) {
      damages.values().removeIf(damage -> damage.state().equals(GONE));
    }
    return load(null, null).onSuccess(_ -> loaded = true);
  }

  private Future<Void> load(@Nullable String originId, @Nullable String path) {
    return env.bus()
        .request(CatalogTreeVerificationContract.LIST_ROTTEN, new ListRotten(originId, path, PAGE))
        .compose(found -> {
          found.records().forEach(this::note);
          if (found.records().size() < PAGE || damages.size() >= KNOWN_MAX) {
            return Future.succeededFuture();
          }
          var last = found.records().getLast();
          return load(last.originId(), last.path());
        });
  }

  private static FileName name(FileRecord record) {
    return new FileName(record.originId(), record.path());
  }

  /// Records a verification result that was saved to the catalog.
  void proved(FileRecord record) {
    unkept.remove(name(record));
    if (record.rotSha256() == null) {
      damages.remove(name(record));
    } else {
      found(record);
    }
  }

  /// Records a hash that could not be saved, and reports corruption if it differs from the expected
  /// hash.
  void unkept(FileReplica seen, String sha256) {
    var expected = seen.expected();
    var record = seen.record();
    if (expected == null || record == null || expected.equals(sha256)) {
      return;
    }
    var originId = seen.source().originId();
    var rot =
        new FileRecord(originId, seen.path(), seen.stamp(), expected, record.verified(), sha256);
    if (found(rot) && unkept.size() < KNOWN_MAX) {
      unkept.put(name(rot), new SaveFileRecord(originId, seen.path(), seen.stamp(), sha256));
    }
  }

  /// Returns true if the corruption was not tracked before.
  private boolean found(FileRecord record) {
    var rot = record.rotSha256();
    // A file that reappears is reported again.
    damages.computeIfPresent(name(record), (_, known) -> known.state().equals(GONE) ? null : known);
    if (rot == null || !note(record)) {
      return false;
    }
    LOG.warn(
        "Corrupt replica found (content changed, size and modification time did not): origin={} path={}",
        record.originId(),
        record.path());
    env.bus()
        .publish(
            TreeMaintenanceContract.ROT_FOUND,
            new RotFound(
                record.originId(), record.path(), record.sha256(), rot, env.clock().instant()));
    return true;
  }

  /// Returns true if the corruption was not tracked before.
  private boolean note(FileRecord record) {
    var rot = record.rotSha256();
    var known = damages.get(name(record));
    if (rot == null
        || (known == null && damages.size() >= KNOWN_MAX)
        || (known != null
            && known.rotSha256().equals(rot)
            && known.stamp().equals(record.stamp()))) {
      return false;
    }
    var damage =
        new Damage(
            record.originId(),
            record.path(),
            record.stamp(),
            record.sha256(),
            rot,
            Damage.FOUND,
            null);
    damages.put(name(record), damage);
    listener.accept(damage);
    return true;
  }

  /// Returns a substitute catalog record for a corrupt file if the catalog is unavailable or has
  /// not stored the finding yet. Otherwise returns null.
  public @Nullable FileRecord record(FileName name, boolean answered) {
    var damage = answered && !unkept.containsKey(name) ? null : damages.get(name);
    return damage == null
        ? null
        : new FileRecord(
            damage.originId(),
            damage.path(),
            damage.stamp(),
            damage.sha256(),
            Instant.EPOCH,
            damage.rotSha256());
  }

  /// Does nothing if the replica is no longer tracked.
  void become(Damage damage, String state, @Nullable String reason) {
    damages.computeIfPresent(
        name(damage),
        (_, now) ->
            new Damage(
                now.originId(),
                now.path(),
                now.stamp(),
                now.sha256(),
                now.rotSha256(),
                state,
                reason));
  }

  private static FileName name(Damage damage) {
    return new FileName(damage.originId(), damage.path());
  }

  void forget(Damage damage) {
    become(damage, GONE, null);
  }

  /// Returns the corrupt replicas that still exist, sorted by origin and path.
  public List<Damage> all() {
    var sorted = new TreeMap<String, Damage>();
    damages.values().stream()
        .filter(one -> !one.state().equals(GONE))
        .forEach(one -> sorted.put(one.originId() + "\0" + one.path(), one));
    return List.copyOf(sorted.values());
  }

  List<Damage> known() {
    return List.copyOf(damages.values());
  }
}
