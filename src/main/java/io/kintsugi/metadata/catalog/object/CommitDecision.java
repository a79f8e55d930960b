package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.SqlIds;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Decides the outcome of one object commit from the state read under the transaction's locks.
@Pure
public sealed interface CommitDecision {
  /// The request is a retry and gets the original result.
  record AlreadyCommitted(CommitResult committed) implements CommitDecision {}

  /// The commit fails without affecting the rest of its batch.
  record Rejected(KintsugiException failure) implements CommitDecision {}

  /// The key has no version yet.
  record Create(int bucketId, boolean nullVersion) implements CommitDecision {}

  /// The commit supersedes the key's current version.
  record Replace(int bucketId, VersioningMode.VersionTransition transition)
      implements CommitDecision {}

  /// A concurrent transaction created the key, so the commit must be decided again.
  record Raced() implements CommitDecision {}

  /// A version of a key; `etag` is null for a delete marker.
  record VersionRef(
      UUID versionId,
      @Nullable String etag,
      boolean nullVersion,
      long sizeBytes,
      Instant created) {}

  record ExistingVersion(String bucketAndKey, CommitResult committed) {}

  /// The state read under the locks.
  ///
  /// @param lowWatermark null if the session is closed or expired
  /// @param bucket null if the bucket does not exist
  /// @param head the key's current version
  /// @param noncurrentNull the key's null version if it exists and is not current
  record LockedState(
      @Nullable ExistingVersion existing,
      @Nullable Long lowWatermark,
      ObjectRowMapper.@Nullable LockedBucket bucket,
      @Nullable VersionRef head,
      @Nullable VersionRef noncurrentNull) {}

  static CommitDecision decide(CommitObject request, LockedState state) {
    var existing = state.existing();
    if (existing != null) {
      return existing.bucketAndKey().equals(request.bucket() + "/" + request.key())
          ? new AlreadyCommitted(existing.committed())
          : new Rejected(
              KintsugiException.conflict(
                  "The version id is already used by another key", FailureReason.VERSION));
    }
    var sessionFailure =
        checkSession(request.sessionId(), request.segments(), state.lowWatermark());
    if (sessionFailure != null) {
      return new Rejected(sessionFailure);
    }
    var bucket = state.bucket();
    if (bucket == null || bucket.wasCreatedWithin(request.ageMillis())) {
      return new Rejected(CatalogErrors.bucketNotFound(request.bucket()));
    }
    if (!bucket.fence().admits(SiteWriteFence.isReplicated(request.info().attributes()))) {
      return new Rejected(bucket.fence().refusal(request.bucket()));
    }
    var lockFailure = ObjectLockDecision.checkSupported(bucket, request.info().attributes());
    if (lockFailure != null) {
      return new Rejected(lockFailure);
    }
    var head = state.head();
    if (!request.condition().matchesEtag(head == null ? null : head.etag())) {
      return new Rejected(
          WritePrecondition.notMet(request.key(), head != null && head.etag() != null));
    }
    var info = request.info();
    var importFailure = ImportedVersionRules.check(bucket, info, head, state.noncurrentNull());
    if (importFailure != null) {
      return new Rejected(importFailure);
    }
    var transition =
        ImportedVersionRules.transition(bucket, info.attributes(), head, state.noncurrentNull());
    return head == null
        ? new Create(bucket.id(), transition.nullVersion())
        : new Replace(bucket.id(), transition);
  }

  /// Returns the reason the session cannot commit these segments, or null if it can.
  static @Nullable KintsugiException checkSession(
      String sessionId, List<Segment> segments, @Nullable Long lowWatermark) {
    if (lowWatermark == null) {
      return WriteSessionRepository.sessionClosed(sessionId);
    }
    for (var segment : segments) {
      if (isBelowWatermark(segment.writeId(), lowWatermark)
          || segment.locations().stream()
              .anyMatch(l -> isBelowWatermark(l.attemptId(), lowWatermark))) {
        return KintsugiException.conflict(
            "Cannot commit: the write is below the low watermark of session " + sessionId,
            FailureReason.SESSION);
      }
    }
    return null;
  }

  static boolean isBelowWatermark(String id, long lowWatermark) {
    return Long.compareUnsigned(Long.parseUnsignedLong(id, 16, 32, 16), lowWatermark) < 0;
  }

  /// Returns the writes of a request that a rebuild must never import. If the first segment was
  /// rewritten, the abandoned write is complete on the origins too and would outlive a deletion.
  static List<String> refusedWrites(CommitObject request, boolean committed) {
    var writeId = request.segments().getFirst().writeId();
    if (writeId.equals(request.versionId())) {
      return committed ? List.of() : List.of(writeId);
    }
    return committed ? List.of(request.versionId()) : List.of(request.versionId(), writeId);
  }

  /// Rejects requests that are invalid regardless of the catalog's state.
  static void validate(CommitObject request) {
    SqlIds.requireKey(request.key());
    requireInfo(request.info());
    SqlIds.uuid(request.versionId());
    requireSegments(request.sessionId(), request.segments());
    requireSize(request.segments(), EncryptionMetadata.storedBytes(request.info()));
    requireIdOfSession(request.sessionId(), request.versionId());
    if (request.versionId().compareTo(request.segments().getFirst().writeId()) > 0) {
      throw KintsugiException.invalid(
          "The version id must not follow the write id of the first segment");
    }
  }

  static void requireInfo(ObjectInfo info) {
    SqlIds.requireText("content type", info.contentType());
    SqlIds.requireText("etag", info.etag());
    SqlIds.requireTexts("headers", info.headers());
    SqlIds.requireTexts("metadata", info.metadata());
    requireAttributes(info.attributes());
  }

  static void requireAttributes(Map<String, String> attributes) {
    SqlIds.requireTexts("attributes", attributes);
    long bytes = 0;
    for (var attribute : attributes.entrySet()) {
      bytes += (attribute.getKey() + attribute.getValue()).getBytes(StandardCharsets.UTF_8).length;
    }
    if (bytes > VersionAttributes.MAX_BYTES) {
      throw KintsugiException.invalid(
          "The attributes of a version are limited to " + VersionAttributes.MAX_BYTES + " bytes");
    }
  }

  static void requireSegments(String sessionId, List<Segment> segments) {
    long offset = 0;
    if (segments.isEmpty()) {
      throw KintsugiException.invalid("At least one segment is required");
    }
    for (int i = 0; i < segments.size(); i++) {
      var segment = segments.get(i);
      if (segment.ordinal() != i || segment.offset() != offset || segment.sizeBytes() < 0) {
        throw KintsugiException.invalid("Segments must be ordered and contiguous");
      }
      offset += segment.sizeBytes();
      requireIdOfSession(sessionId, segment.writeId());
      requireShards(sessionId, segment);
    }
  }

  static void requireSize(List<Segment> segments, long storedBytes) {
    long total = segments.stream().mapToLong(Segment::sizeBytes).sum();
    if (total != storedBytes) {
      throw KintsugiException.invalid(
          "The segments total " + total + " bytes, expected " + storedBytes);
    }
  }

  static void requireShards(String sessionId, Segment segment) {
    int shards = segment.layout().shards();
    var indexes = new HashSet<Integer>();
    for (ShardLocation location : segment.locations()) {
      requireIdOfSession(sessionId, location.attemptId());
      if (location.index() < 0 || location.index() >= shards || !indexes.add(location.index())) {
        throw KintsugiException.invalid(
            "Shard index " + location.index() + " is out of range or duplicated");
      }
      requirePackLocation(location);
    }
    if (indexes.size() != shards || segment.shardSha256().size() != shards) {
      throw KintsugiException.invalid(
          "A segment with layout " + segment.layout() + " must have " + shards + " shards");
    }
    requireDigest(segment.footerSha256());
    segment.shardSha256().forEach(CommitDecision::requireDigest);
  }

  static void requirePackLocation(ShardLocation location) {
    var packed = location.packed();
    if (packed != null && (!packed.pack().startsWith("packs/") || packed.offset() < 0)) {
      throw KintsugiException.invalid("Invalid pack location: " + packed);
    }
  }

  private static void requireDigest(String hex) {
    boolean valid =
        hex.length() == 64
            && hex.chars().allMatch(c -> (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'));
    if (!valid) {
      throw KintsugiException.invalid("A SHA-256 digest must have 64 hex digits");
    }
  }

  static void requireIdOfSession(String sessionId, String id) {
    SqlIds.uuid(id);
    if (!id.startsWith(sessionId.toLowerCase(Locale.ROOT)) || sessionId.length() != 16) {
      throw KintsugiException.invalid("Id " + id + " does not belong to session " + sessionId);
    }
  }

  static void requireValidLocations(String sessionId, List<ShardLocation> locations) {
    for (var location : locations) {
      requireIdOfSession(sessionId, location.attemptId());
      requirePackLocation(location);
    }
  }
}
