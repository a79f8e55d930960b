package io.kintsugi.catalog.object;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Decides the outcome of one object commit from the state read under the transaction's locks.
@Pure
public sealed interface CommitDecision {
  /// The request is a retry and gets the original result.
  record Known(Committed committed) implements CommitDecision {}

  /// The commit fails without affecting the rest of its batch.
  record Refused(KintsugiException failure) implements CommitDecision {}

  /// The key has no version yet.
  record Create(int bucketId, boolean nullVersion) implements CommitDecision {}

  /// The commit supersedes the key's current version.
  record Replace(int bucketId, VersioningMode.Succession succession) implements CommitDecision {}

  /// A concurrent transaction created the key, so the commit must be decided again.
  record Raced() implements CommitDecision {}

  /// A version of a key; `etag` is null for a delete marker.
  record Head(UUID versionId, @Nullable String etag, boolean nullVersion) {}

  record KnownVersion(String bucketAndKey, Committed committed) {}

  /// The state read under the locks.
  ///
  /// @param lowWatermark null if the session is closed or expired
  /// @param bucket null if the bucket does not exist
  /// @param head the key's current version
  /// @param noncurrentNull the key's null version if it exists and is not current
  record Seen(
      @Nullable KnownVersion known,
      @Nullable Long lowWater,
      ObjectRowMapper.@Nullable LockedBucket bucket,
      @Nullable Head head,
      @Nullable Head pastNull) {}

  static CommitDecision decide(CommitObject member, Seen seen) {
    var known = seen.known();
    if (known != null) {
      return known.bucketAndKey().equals(member.bucket() + "/" + member.key())
          ? new Known(known.committed())
          : new Refused(SqlIds.conflict("version", "The version id is already used by another key"));
    }
    var session = session(member.sessionId(), member.segments(), seen.lowWater());
    if (session != null) {
      return new Refused(session);
    }
    var bucket = seen.bucket();
    if (bucket == null) {
      return new Refused(SqlIds.noBucket(member.bucket()));
    }
    var head = seen.head();
    if (!holds(member.condition(), head == null ? null : head.etag())) {
      return new Refused(
          KintsugiException.of(
              FailureCode.PRECONDITION_FAILED, "The precondition on key " + member.key() + " is not met"));
    }
    var succession = bucket.versioning().succeed(head, seen.pastNull());
    return head == null
        ? new Create(bucket.id(), succession.nullVersion())
        : new Replace(bucket.id(), succession);
  }

  /// Returns the reason the session cannot commit these segments, or null if it can.
  static @Nullable KintsugiException session(
      String sessionId, List<Segment> segments, @Nullable Long lowWater) {
    if (lowWater == null) {
      return WriteSessionRepository.gone(sessionId);
    }
    for (var segment : segments) {
      if (isBelow(segment.writeId(), lowWater)
          || segment.locations().stream().anyMatch(l -> isBelow(l.attemptId(), lowWater))) {
        return SqlIds.conflict("session", "Cannot commit: the write is below the low watermark of session " + sessionId);
      }
    }
    return null;
  }

  static boolean isBelow(String id, long lowWater) {
    return Long.compareUnsigned(Long.parseUnsignedLong(id, 16, 32, 16), lowWater) < 0;
  }

  /// Evaluates a precondition against the current ETag, which is null if there is no object.
  static boolean holds(WritePrecondition condition, @Nullable String etag) {
    var match = condition.ifMatch();
    var noneMatch = condition.ifNoneMatch();
    boolean matches = match == null || (etag != null && (match.equals("*") || match.equals(etag)));
    boolean differs =
        noneMatch == null || etag == null || !(noneMatch.equals("*") || noneMatch.equals(etag));
    return matches && differs;
  }

  /// Rejects requests that are invalid regardless of the catalog's state.
  static void require(CommitObject request) {
    SqlIds.requireKey(request.key());
    requireInfo(request.info());
    SqlIds.uuid(request.versionId());
    requireSegments(request.sessionId(), request.segments(), request.info().sizeBytes());
    if (!request.segments().getFirst().writeId().equals(request.versionId())) {
      throw SqlIds.invalid("The version id must equal the write id of the first segment");
    }
  }

  static void requireInfo(ObjectInfo info) {
    SqlIds.requireText("content type", info.contentType());
    SqlIds.requireText("etag", info.etag());
    SqlIds.requireTexts("headers", info.headers());
    SqlIds.requireTexts("metadata", info.metadata());
  }

  static void requireSegments(String sessionId, List<Segment> segments, long sizeBytes) {
    long offset = 0;
    if (segments.isEmpty()) {
      throw SqlIds.invalid("At least one segment is required");
    }
    for (int i = 0; i < segments.size(); i++) {
      var segment = segments.get(i);
      if (segment.ordinal() != i || segment.offset() != offset || segment.sizeBytes() < 0) {
        throw SqlIds.invalid("Segments must be ordered and contiguous");
      }
      offset += segment.sizeBytes();
      requireSession(sessionId, segment.writeId());
      requireShards(sessionId, segment);
    }
    if (offset != sizeBytes) {
      throw SqlIds.invalid("The segments total " + offset + " bytes, expected " + sizeBytes);
    }
  }

  static void requireShards(String sessionId, Segment segment) {
    int shards = segment.layout().shards();
    var indexes = new HashSet<Integer>();
    for (ShardLocation location : segment.locations()) {
      requireSession(sessionId, location.attemptId());
      if (location.index() < 0 || location.index() >= shards || !indexes.add(location.index())) {
        throw SqlIds.invalid("Shard index " + location.index() + " is out of range or duplicated");
      }
      requirePlace(location);
    }
    if (indexes.size() != shards || segment.shardSha256().size() != shards) {
      throw SqlIds.invalid("A segment with layout " + segment.layout() + " must have " + shards + " shards");
    }
    requireDigest(segment.footerSha256());
    segment.shardSha256().forEach(CommitDecision::requireDigest);
  }

  static void requirePlace(ShardLocation location) {
    var packed = location.packed();
    if (packed != null && (!packed.pack().startsWith("packs/") || packed.offset() < 0)) {
      throw SqlIds.invalid("Invalid pack location: " + packed);
    }
  }

  private static void requireDigest(String hex) {
    boolean good =
        hex.length() == 64
            && hex.chars().allMatch(c -> (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'));
    if (!good) {
      throw SqlIds.invalid("A SHA-256 digest must have 64 hex digits");
    }
  }

  static void requireSession(String sessionId, String id) {
    SqlIds.uuid(id);
    if (!id.startsWith(sessionId.toLowerCase(Locale.ROOT)) || sessionId.length() != 16) {
      throw SqlIds.invalid("Id " + id + " does not belong to session " + sessionId);
    }
  }
}
