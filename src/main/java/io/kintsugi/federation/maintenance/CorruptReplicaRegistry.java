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

/// Copies that are known to be rotten, and what came of them. The catalog has them too, so that the
/// next life knows them; what was found while it was away is brought to it when it is back.
public final class CorruptReplicaRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(CorruptReplicaRegistry.class);
  private static final int PAGE = 1_000;

  /// More stay with the catalog alone until some of these are done with.
  private static final int KNOWN_MAX = 20_000;

  /// The file does not lie there, as far as was told. It may come back as it was: then it is rotten
  /// still.
  private static final String GONE = "gone";

  private final RuntimeEnvironment env;
  private final Map<FileName, Damage> damages = new HashMap<>();

  /// What was read while the catalog did not keep it.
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

  /// Called for each that is new here.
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
            cause -> LOG.debug("rot not kept or read: {}", KintsugiException.from(cause).text()))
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

  /// Takes those in that the catalog has, whoever found them.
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

  /// A file was just read, and the catalog knows it.
  void proved(FileRecord record) {
    unkept.remove(name(record));
    if (record.rotSha256() == null) {
      damages.remove(name(record));
    } else {
      found(record);
    }
  }

  /// A file was just read, but the catalog did not keep what was found. Rot is told all the same if
  /// it is known what the file should have.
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

  /// True if nobody here knew.
  private boolean found(FileRecord record) {
    var rot = record.rotSha256();
    // One that was gone is there again.
    damages.computeIfPresent(name(record), (_, known) -> known.state().equals(GONE) ? null : known);
    if (rot == null || !note(record)) {
      return false;
    }
    LOG.warn(
        "rot: the bytes changed while size and time did not origin={} path={}",
        record.originId(),
        record.path());
    env.bus()
        .publish(
            TreeMaintenanceContract.ROT_FOUND,
            new RotFound(
                record.originId(), record.path(), record.sha256(), rot, env.clock().instant()));
    return true;
  }

  /// True if nobody here knew.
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

  /// What the catalog would say of a file that is known here to be rotten, or does not know yet.
  ///
  /// @param answered the catalog has said what it knows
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

  /// Says what came of it, unless it is gone by now.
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

  /// It is no copy of anything any more, as far as can be told.
  void forget(Damage damage) {
    become(damage, GONE, null);
  }

  /// Those that are told, in the order of origins and paths.
  public List<Damage> all() {
    var sorted = new TreeMap<String, Damage>();
    damages.values().stream()
        .filter(one -> !one.state().equals(GONE))
        .forEach(one -> sorted.put(one.originId() + "\0" + one.path(), one));
    return List.copyOf(sorted.values());
  }

  /// Those too of which the file may come back.
  List<Damage> known() {
    return List.copyOf(damages.values());
  }
}
