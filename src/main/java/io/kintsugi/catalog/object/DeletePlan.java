package io.kintsugi.catalog.object;

import static java.util.Objects.requireNonNull;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.SqlKeyOrder;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.core.FailureCode;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Computes the effects of a multi-key delete in memory: the versions to delete, the delete markers
/// to add and the keys that need a new current version. Each entry sees the effects of the earlier
/// ones.
public final class DeletePlan {
  /// The change log payload for a new delete marker.
  ///
  /// @param nullVersion whether it was added while versioning was suspended
  /// @param deletedVersionIds the versions it overwrote
  public record MarkerSet(
      String bucket,
      String key,
      String versionId,
      Instant created,
      boolean nullVersion,
      List<String> died) {}

  private static final class Known {
    @Nullable Head head;
    @Nullable Head pastNull;
    final Map<UUID, Head> past = new HashMap<>();
    ChangeSequencer.@Nullable Birth marker;
  }

  private final String bucketName;
  private final LockedBucket bucket;
  private final Instant now;
  private final Supplier<UUID> ids;
  private final Map<String, Known> keys = new LinkedHashMap<>();
  private final Set<UUID> dead = new LinkedHashSet<>();
  private final List<DeletedKey> responses = new ArrayList<>();
  private final ChangeSequencer tick = new ChangeSequencer();

  DeletePlan(String bucketName, LockedBucket bucket, Instant now, Supplier<UUID> ids) {
    this.bucketName = bucketName;
    this.bucket = bucket;
    this.now = now;
    this.ids = ids;
  }

  private Known known(String key) {
    return keys.computeIfAbsent(key, _ -> new Known());
  }

  void current(String key, Head head) {
    known(key).head = head;
  }

  void pastNull(String key, Head version) {
    known(key).pastNull = version;
  }

  void past(String key, Head version) {
    known(key).past.put(version.versionId(), version);
  }

  /// Plans one deletion. A missing target is not an error, but the precondition is still evaluated.
  void delete(DeleteKey request) {
    var known = known(request.key());
    var target = request.versionId() == null ? current(known) : named(known, request.versionId());
    if (!CommitDecision.holds(request.condition(), target == null ? null : target.etag())) {
      var code = FailureCode.PRECONDITION_FAILED.name();
      boolean existed = target != null && target.etag() != null;
      responses.add(new DeletedKey(request.key(), existed, code, request.versionId(), null));
    } else if (request.versionId() == null && bucket.versioning() != VersioningMode.NEVER) {
      mark(request, known, target);
    } else {
      remove(request, target);
    }
  }

  private @Nullable Head current(Known known) {
    return known.marker == null ? alive(known.head) : null;
  }

  private @Nullable Head alive(@Nullable Head version) {
    return version == null || dead.contains(version.versionId()) ? null : version;
  }

  private @Nullable Head named(Known known, String versionId) {
    var head = known.head;
    if (!versionId.equals(VersioningMode.NULL_ID)) {
      var id = SqlIds.uuidOrNull(versionId);
      return alive(head != null && head.versionId().equals(id) ? head : known.past.get(id));
    }
    if (head != null && head.nullVersion()) {
      return alive(head);
    }
    return alive(known.pastNull);
  }

  private void remove(DeleteKey request, @Nullable Head target) {
    String markerId = null;
    if (target != null) {
      var id = target.versionId();
      tick.change("object-deleted", new FindObject(bucketName, request.key(), SqlIds.hex(id)));
      tick.death(id);
      dead.add(id);
      if (target.etag() == null) {
        markerId = VersioningMode.anyId(id, target.nullVersion());
      }
    }
    responses.add(
        new DeletedKey(request.key(), target != null, null, request.versionId(), markerId));
  }

  /// Duplicate entries for a key share one delete marker.
  private void mark(DeleteKey request, Known known, @Nullable Head target) {
    var marker = known.marker;
    if (marker == null) {
      var succession = bucket.versioning().succeed(alive(known.head), alive(known.pastNull));
      marker = birth(request.key(), succession.nullVersion());
      known.marker = marker;
      tick.change(
          "marker-set",
          new MarkerSet(
              bucketName,
              request.key(),
              SqlIds.hex(marker.versionId()),
              now,
              succession.nullVersion(),
              succession.dead().stream().map(SqlIds::hex).toList()));
      tick.birth(marker);
      succession.dead().forEach(tick::death);
      dead.addAll(succession.dead());
    }
    var markerId = VersioningMode.anyId(marker.versionId(), marker.nullVersion());
    boolean existed = target != null && target.etag() != null;
    responses.add(new DeletedKey(request.key(), existed, null, null, markerId));
  }

  private ChangeSequencer.Birth birth(String key, boolean nullVersion) {
    var info = new ObjectInfo(0, "", null, Map.of(), Map.of(), now);
    return new ChangeSequencer.Birth(
        ids.get(), bucket.id(), key, info, 0, List.of(), true, nullVersion);
  }

  List<DeletedKey> answers() {
    return responses;
  }

  ChangeSequencer tick() {
    return tick;
  }

  List<UUID> dead() {
    return List.copyOf(dead);
  }

  /// Returns the keys whose current version is deleted without a replacement.
  List<String> headless() {
    var headless = new ArrayList<String>();
    keys.forEach((key, known) -> {
      if (known.marker == null && known.head != null && alive(known.head) == null) {
        headless.add(key);
      }
    });
    return headless;
  }

  /// Returns the versions that a new delete marker makes noncurrent.
  List<UUID> superseded() {
    var superseded = new ArrayList<UUID>();
    for (var known : keys.values()) {
      var head = alive(known.head);
      if (known.marker != null && head != null) {
        superseded.add(head.versionId());
      }
    }
    return superseded;
  }

  /// Returns the delete markers of keys that had no version.
  UnnestParameters created() {
    return markers(false);
  }

  /// Returns the delete markers of keys that had a current version.
  UnnestParameters replaced() {
    return markers(true);
  }

  private UnnestParameters markers(boolean hadHead) {
    var grid = ObjectRowMapper.headGrid();
    keys.entrySet().stream()
        .filter(entry -> entry.getValue().marker != null)
        .filter(entry -> (entry.getValue().head != null) == hadHead)
        .sorted(Map.Entry.comparingByKey(SqlKeyOrder.BY_CODE_POINT))
        .forEach(entry -> ObjectRowMapper.addHead(grid, requireNonNull(entry.getValue().marker)));
    return grid;
  }
}
