package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One distinct content of a key, and how each replica of the key compares to it.
///
/// @param primary the replica that defines the content
/// @param copies all replicas, starting with the primary
/// @param objects the metadata recorded for the key, which may describe other content
@Pure
public record FileContentVersion(
    FileReplica primary, List<ComparedReplica> copies, List<TreeObject> objects) {

  private static final Comparator<FileReplica> PREFERRED =
      Comparator.<FileReplica>comparingInt(replica -> replica.source().priority())
          .thenComparingInt(FileReplica::sourceIndex);

  /// A replica and its [Copy#relation] to the primary.
  public record ComparedReplica(FileReplica replica, ReplicaRelation relation) {}

  public FileContentVersion {
    copies = List.copyOf(copies);
    objects = List.copyOf(objects);
  }

  public FileContentVersion withObjects(List<TreeObject> recorded) {
    return new FileContentVersion(primary, copies, recorded);
  }

  /// Returns the metadata that was recorded for this content, or null.
  public @Nullable ObjectInfo info() {
    if (objects.isEmpty()) {
      return null;
    }
    return objects.stream()
        .filter(this::isDescribedBy)
        .min(Comparator.comparing(TreeObject::pending))
        .map(TreeObject::info)
        .orElse(null);
  }

  /// Returns the hash of the content that the recorded metadata was written for, or null.
  public @Nullable String recordedSha256() {
    return objects.stream()
        .filter(object -> !object.pending() && isDescribedBy(object))
        .findFirst()
        .map(TreeObject::sha256)
        .orElse(null);
  }

  private boolean isDescribedBy(TreeObject object) {
    if (object.info().sizeBytes() != fingerprint().sizeBytes()) {
      return false;
    }
    var sha256 = primary.expectedSha256();
    if (sha256 != null && object.sha256() != null) {
      return sha256.equals(object.sha256());
    }
    return object.pending()
        ? !object.modifiedTimes().contains(fingerprint().modified())
        : !Collections.disjoint(object.modifiedTimes(), modifiedTimes());
  }

  private List<Instant> modifiedTimes() {
    return matchingReplicas(true).stream()
        .map(replica -> replica.fingerprint().modified())
        .toList();
  }

  /// Returns a record that attaches metadata to this content and keeps its current ETag.
  ///
  /// @param metadata null for none
  public TreeObject toObject(String key, @Nullable ObjectInfo metadata) {
    var fingerprint = fingerprint();
    var info =
        withContent(
            metadata, fingerprint.sizeBytes(), toEntry(key, null).etag(), fingerprint.modified());
    var times = new LinkedHashSet<>(modifiedTimes());
    objects.stream()
        .filter(object -> !object.pending() && isDescribedBy(object))
        .forEach(object -> times.addAll(object.modifiedTimes()));
    return new TreeObject(key, info, primary.sha256(), List.copyOf(times), false);
  }

  /// Combines a client's metadata, which may be null, with the properties of the content.
  public static ObjectInfo withContent(
      @Nullable ObjectInfo metadata, long sizeBytes, String etag, Instant created) {
    return metadata == null
        ? new ObjectInfo(sizeBytes, etag, null, Map.of(), Map.of(), created)
        : new ObjectInfo(
            sizeBytes,
            etag,
            metadata.contentType(),
            metadata.headers(),
            metadata.metadata(),
            created);
  }

  /// Applies the conflict policy. Returns the winning version first, followed by the conflicting
  /// versions if the policy is `keep_both`. Returns an empty list if there are no replicas.
  public static List<FileContentVersion> of(List<FileReplica> replicas, ConflictPolicy conflicts) {
    if (replicas.size() == 1) {
      return List.of(of(replicas.getFirst(), replicas));
    }
    var versions = new ArrayList<FileContentVersion>();
    var remaining = new ArrayList<>(replicas);
    remaining.sort(primaryOrder(conflicts));
    var first = choosePrimary(remaining);
    if (first == null) {
      return List.of();
    }
    versions.add(of(first, replicas));
    if (conflicts == ConflictPolicy.KEEP_BOTH) {
      remaining.removeIf(copy -> relation(first, copy) != ReplicaRelation.DIFFERS);
      while (!remaining.isEmpty()) {
        var next = remaining.getFirst();
        versions.add(of(next, replicas));
        remaining.removeIf(copy -> relation(next, copy) != ReplicaRelation.DIFFERS);
      }
    }
    return versions;
  }

  private static Comparator<FileReplica> primaryOrder(ConflictPolicy conflicts) {
    return conflicts == ConflictPolicy.NEWEST
        ? Comparator.<FileReplica, Instant>comparing(replica -> replica.fingerprint().modified())
            .reversed()
            .thenComparing(PREFERRED)
        : PREFERRED;
  }

  /// Passes over corrupt replicas unless there is no other, but not over one that may hold an edit.
  private static @Nullable FileReplica choosePrimary(List<FileReplica> ordered) {
    return ordered.isEmpty()
        ? null
        : ordered.stream()
            .filter(replica -> !replica.isCorrupt() || replica.mayHoldEdit())
            .findFirst()
            .orElse(ordered.getFirst());
  }

  private static FileContentVersion of(FileReplica primary, List<FileReplica> replicas) {
    var copies = new ArrayList<ComparedReplica>();
    copies.add(
        new ComparedReplica(
            primary, primary.isCorrupt() ? ReplicaRelation.CORRUPT : ReplicaRelation.CHOSEN));
    var others = new ArrayList<>(replicas);
    others.removeIf(primary::equals);
    others.sort(PREFERRED);
    others.forEach(copy -> copies.add(new ComparedReplica(copy, relation(primary, copy))));
    return new FileContentVersion(primary, copies, List.of());
  }

  private static ReplicaRelation relation(FileReplica primary, FileReplica copy) {
    if (copy.isCorrupt()) {
      return ReplicaRelation.CORRUPT;
    }
    if (copy.fingerprint().sizeBytes() != primary.fingerprint().sizeBytes()) {
      return ReplicaRelation.DIFFERS;
    }
    var primaryHash = primary.sha256();
    var copyHash = copy.sha256();
    if (primaryHash == null || copyHash == null) {
      return ReplicaRelation.UNVERIFIED;
    }
    return primaryHash.equals(copyHash) ? ReplicaRelation.SAME : ReplicaRelation.DIFFERS;
  }

  public FileContentVersion withPrimary(FileReplica other) {
    return of(other, copies.stream().map(ComparedReplica::replica).toList()).withObjects(objects);
  }

  /// Returns the replicas known to have this content if `verified`, otherwise those that match only
  /// by size.
  public List<FileReplica> matchingReplicas(boolean verified) {
    return copies.stream()
        .filter(copy ->
            switch (copy.relation()) {
              case CHOSEN, SAME -> verified;
              case UNVERIFIED -> !verified;
              default -> false;
            })
        .map(ComparedReplica::replica)
        .toList();
  }

  public Fingerprint fingerprint() {
    return primary.fingerprint();
  }

  /// The ETag of a file without recorded metadata. It does not depend on the hash, which is
  /// computed later, and its hyphens tell S3 clients that it is not an MD5.
  private static String etag(Fingerprint fingerprint) {
    var modified = fingerprint.modified();
    return Long.toHexString(fingerprint.sizeBytes())
        + "-"
        + Long.toHexString(modified.getEpochSecond())
        + "-"
        + Integer.toHexString(modified.getNano());
  }

  /// Returns the entry to report when `copy` is served. An unverified replica gets its own
  /// fingerprint and ETag, because its content may differ.
  static Entry withPrimary(Entry entry, Copy copy) {
    return copy.relation() == ReplicaRelation.UNVERIFIED
        ? new Entry(
            entry.key(),
            copy.fingerprint(),
            etag(copy.fingerprint()),
            copy.originId(),
            entry.conflictOf(),
            entry.copies(),
            null)
        : entry;
  }

  public Entry toEntry(String key, @Nullable String conflictOf) {
    var entryCopies = new ArrayList<Copy>();
    for (var copy : copies) {
      var replica = copy.replica();
      var sha256 = replica.sha256();
      entryCopies.add(
          new Copy(
              replica.originId(),
              replica.path(),
              replica.fingerprint(),
              copy.relation(),
              sha256,
              sha256 == null ? null : Objects.requireNonNull(replica.record()).verified(),
              replica.linkedKey()));
    }
    var info = info();
    return new Entry(
        key,
        fingerprint(),
        info == null ? etag(fingerprint()) : info.etag(),
        primary.originId(),
        conflictOf,
        entryCopies,
        info);
  }
}
