package io.kintsugi.tool.extract;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Attaches the shards on the disks to the [StoreIndex], and adds the versions that only their
/// footers describe.
///
/// If the journal is complete, these are the PUTs of the last second, and the rules are those of a
/// catalog rebuild. Otherwise deletes and completions may be missing too, so no version replaces
/// another, and the parts of an upload are assumed to form an object.
final class FooterImporter {
  /// Bounds the memory for shards that no footer or journal entry describes yet.
  private static final int MAX_UNDESCRIBED_PER_ORIGIN = 50_000;

  private final OriginSet origins;
  private final StoreIndex index;
  private final VersionDecoder decoder;
  private final ExtractListener listener;
  private final Map<WriteId, List<FoundCopy>> undescribed = new HashMap<>();
  private final Map<WriteId, Candidate> candidates = new HashMap<>();
  private final Map<String, FoundUpload> uploads = new HashMap<>();
  private int undescribedOnOrigin;

  private record FoundCopy(int origin, ShardCopy copy) {}

  /// A version that footers describe.
  ///
  /// @param problem what is known to be missing, or null
  private record Candidate(
      String bucket, String key, IndexedVersion version, @Nullable String problem) {}

  /// The parts of an upload that footers describe.
  ///
  /// @param parts by number, and then by the start of each attempt to upload that part
  private record FoundUpload(
      PartialManifest first, NavigableMap<Integer, NavigableMap<Instant, FoundPart>> parts) {}

  private record FoundPart(List<SegmentWrite> writes, NavigableMap<Integer, String> md5ByOrdinal) {}

  FooterImporter(
      OriginSet origins, StoreIndex index, VersionDecoder decoder, ExtractListener listener) {
    this.origins = origins;
    this.index = index;
    this.decoder = decoder;
    this.listener = listener;
  }

  /// Returns the selected objects that may have been stored but cannot be put together.
  List<ExtractListener.NotRestored> run(ExtractSelection selection) {
    if (!index.isJournalComplete()) {
      index.partsByUpload.forEach((uploadId, parts) -> {
        if (!index.openUploads.contains(uploadId)) {
          parts.forEach(index::forgetPart);
        }
      });
    }
    scanOrigins();
    var found = new ArrayList<>(candidates.values());
    candidates.clear();
    uploads.forEach((id, upload) -> addUpload(id, upload, found));
    found.sort(
        Comparator.<Candidate>comparingLong(candidate -> candidate.version().createdMillis())
            .thenComparing(candidate -> candidate.version().id()));
    var incomplete = new ArrayList<ExtractListener.NotRestored>();
    for (var candidate : found) {
      if (selection.includesBucket(candidate.bucket()) && isWanted(candidate)) {
        var problem = findProblem(candidate);
        if (problem == null) {
          addVersion(candidate);
        } else if (selection.includes(candidate.bucket(), candidate.key())
            && !(index.isJournalComplete() && origins.isWholePool())) {
          // With the whole journal and all disks, it is a write that was never acknowledged.
          incomplete.add(
              new ExtractListener.NotRestored(
                  candidate.bucket(),
                  candidate.key(),
                  null,
                  ExtractListener.Reason.DATA_MISSING,
                  problem + "; the journal does not show whether this write was completed"));
        }
      }
    }
    return incomplete;
  }

  private void scanOrigins() {
    int count = origins.origins().size();
    for (int i = 0; i < count; i++) {
      int number = i;
      var origin = origins.origins().get(number);
      listener.onProgress("Finding shards", (double) number / count, "");
      undescribedOnOrigin = 0;
      new ShardScanner(origins, origin, listener, (writeId, copy) -> onShard(number, writeId, copy))
          .scan();
    }
    listener.onProgress("Finding shards", 1, "");
    if (!undescribed.isEmpty() && !index.isJournalComplete()) {
      listener.onWarning(
          "Skipped the shards of " + undescribed.size() + " writes that have no valid footer.");
    }
    undescribed.clear();
  }

  private void onShard(int origin, WriteId writeId, ShardCopy copy) {
    var write = index.writes.get(writeId);
    if (write == null) {
      if (index.isSettled(writeId)) {
        return;
      }
      var manifest = origins.readManifest(writeId, copy);
      if (manifest == null) {
        if (undescribedOnOrigin++ < MAX_UNDESCRIBED_PER_ORIGIN) {
          undescribed
              .computeIfAbsent(writeId, _ -> new ArrayList<>(1))
              .add(new FoundCopy(origin, copy));
        }
        return;
      }
      write = describe(manifest);
      for (var earlier :
          Objects.requireNonNullElse(undescribed.remove(writeId), List.<FoundCopy>of())) {
        write.addCopy(earlier.origin(), earlier.copy());
      }
    }
    write.addCopy(origin, copy);
  }

  private SegmentWrite describe(SegmentManifest manifest) {
    var draft = manifest.draft();
    var segment = draft.segment();
    var write =
        new SegmentWrite(draft.writeId(), segment.ordinal(), draft.layout(), draft.footerBytes());
    var upload = draft.upload();
    var version = draft.version();
    if (upload != null) {
      index.addWrite(null, write);
      var part =
          uploads
              .computeIfAbsent(upload.id(), _ -> new FoundUpload(draft, new TreeMap<>()))
              .parts()
              .computeIfAbsent(upload.part(), _ -> new TreeMap<>())
              .computeIfAbsent(
                  draft.created(), _ -> new FoundPart(new ArrayList<>(), new TreeMap<>()));
      part.writes().add(write);
      part.md5ByOrdinal().put(segment.ordinal(), Objects.requireNonNull(manifest.partMd5()));
      return write;
    }
    var id =
        version == null || !WriteId.isValid(version) || version.equals(draft.writeId().toString())
            ? draft.writeId()
            : WriteId.parse(version);
    index.addWrite(id, write);
    var etag = manifest.etag();
    if (etag != null || !candidates.containsKey(id)) {
      long sizeBytes =
          EncryptionMetadata.plaintextBytes(
              draft.attributes().headers(), segment.offset() + segment.sizeBytes());
      var info =
          toInfo(
              draft,
              draft.attributes().headers(),
              sizeBytes,
              etag == null ? "" : etag,
              draft.created());
      candidates.put(
          id,
          new Candidate(
              draft.bucket().intern(),
              draft.key(),
              IndexedVersion.of(id, List.of(), 0, info, false, false),
              etag == null ? "its last segment is missing" : null));
    }
    return write;
  }

  /// Makes the parts available to a journaled completion. If the completion may be among the
  /// missing changes, also adds a candidate that consists of the newest attempt at each part.
  private void addUpload(String uploadId, FoundUpload upload, List<Candidate> found) {
    var headers = upload.first().attributes().headers();
    var partIds = new ArrayList<WriteId>();
    var sizes = new TreeMap<Integer, Long>();
    var md5s = new StringBuilder();
    var created = Instant.MIN;
    for (var entry : upload.parts().entrySet()) {
      for (var attempt : entry.getValue().values()) {
        // A part has the id of its first write, which a restripe may have duplicated.
        attempt.writes().stream()
            .filter(first -> first.ordinal() == 0)
            .forEach(
                first -> attempt.writes().forEach(write -> index.addOwner(first.writeId(), write)));
      }
      var newest = entry.getValue().lastEntry();
      var bytesByOrdinal = new HashMap<Integer, Long>();
      newest
          .getValue()
          .writes()
          .forEach(write -> bytesByOrdinal.put(write.ordinal(), write.sizeBytes()));
      newest.getValue().writes().stream()
          .filter(write -> write.ordinal() == 0)
          .findFirst()
          .ifPresent(write -> partIds.add(write.writeId()));
      sizes.put(
          entry.getKey(),
          EncryptionMetadata.plaintextBytes(
              headers, bytesByOrdinal.values().stream().mapToLong(Long::longValue).sum()));
      md5s.append(newest.getValue().md5ByOrdinal().lastEntry().getValue());
      created = newest.getKey().isAfter(created) ? newest.getKey() : created;
    }
    if (index.isJournalComplete()
        || index.endedUploads.contains(uploadId)
        || index.openUploads.contains(uploadId)
        || partIds.isEmpty()) {
      return;
    }
    var info =
        toInfo(
            upload.first(),
            EncryptionMetadata.withParts(headers, sizes),
            sizes.values().stream().mapToLong(Long::longValue).sum(),
            md5(md5s.toString()) + "-" + sizes.size(),
            created);
    found.add(
        new Candidate(
            upload.first().bucket(),
            upload.first().key(),
            IndexedVersion.of(partIds.getFirst(), partIds, 0, info, false, false),
            sizes.lastKey() == partIds.size()
                ? null
                : "parts of its multipart upload are missing"));
  }

  /// Returns false if the journal accounts for the version or rules it out.
  private boolean isWanted(Candidate candidate) {
    var version = candidate.version();
    var bucket = index.buckets.get(candidate.bucket());
    if (index.discardedVersions.contains(version.id())) {
      return false;
    }
    if (bucket == null) {
      return !index.isJournalComplete()
          && version.createdMillis()
              > index.bucketDeletedMillis.getOrDefault(candidate.bucket(), Long.MIN_VALUE);
    }
    var history = bucket.keys.get(candidate.key());
    if (history == null) {
      return version.createdMillis() >= bucket.createdMillis;
    }
    boolean keepsOlder = !index.isJournalComplete() && bucket.versioning != VersioningMode.NEVER;
    return version.createdMillis() >= bucket.createdMillis
        && (keepsOlder || version.createdMillis() >= history.changedMillis)
        && history.versions.stream().noneMatch(known -> known.id().equals(version.id()));
  }

  private @Nullable String findProblem(Candidate candidate) {
    if (candidate.problem() != null) {
      return candidate.problem();
    }
    var version = candidate.version();
    var segments = index.segmentsOf(version);
    if (version.partIds().isEmpty()
        && segments.getLast().getFirst().ordinal() != segments.size() - 1) {
      return "one of its segments is missing";
    }
    // An interrupted write must not hide the version before it. Without the journal there are too
    // many candidates to read each twice.
    boolean readable =
        segments.stream().allMatch(writes -> writes.getFirst().spareShards() >= 0)
            && (!index.isJournalComplete() || decoder.isReadable(version));
    return readable ? null : "too few of its shards are intact";
  }

  private void addVersion(Candidate candidate) {
    var bucket = index.bucket(candidate.bucket());
    var history = bucket.history(candidate.key());
    var version = candidate.version();
    boolean nullVersion = index.isJournalComplete() && bucket.versioning != VersioningMode.ENABLED;
    if (nullVersion) {
      history.versions.removeIf(IndexedVersion::nullVersion);
    }
    int position = history.versions.size();
    while (position > 0
        && history.versions.get(position - 1).createdMillis() > version.createdMillis()) {
      position--;
    }
    history.versions.add(position, version.asUncertain(nullVersion));
  }

  private static ObjectInfo toInfo(
      PartialManifest draft,
      Map<String, String> headers,
      long sizeBytes,
      String etag,
      Instant created) {
    var attributes = draft.attributes();
    return VersionAttributes.fromFooterHeaders(
        new ObjectInfo(
            sizeBytes, etag, attributes.contentType(), headers, attributes.metadata(), created));
  }

  private static String md5(String hex) {
    return HexFormat.of().formatHex(Digests.newDigest("MD5").digest(HexFormat.of().parseHex(hex)));
  }
}
