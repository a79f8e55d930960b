package io.kintsugi.tool.extract;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Attaches the shards on the disks to the [StoreIndex], and adds the versions that only their
/// footers describe.
///
/// If the journal is complete, these are the PUTs of the last second, and the rules are those of a
/// catalog rebuild. Otherwise deletes and completions may be missing too, so no version replaces
/// another, and the parts of an upload are assumed to form an object.
final class FooterImporter {
  private static final String PHASE = "Finding shards";

  /// Bounds the space for shards that no footer or journal entry describes yet.
  private static final int MAX_UNDESCRIBED_PER_ORIGIN = 50_000;

  // Prefixes in the map. Those of the index are in lower case.
  private static final String UNDESCRIBED = "N";
  private static final String CANDIDATES = "C";
  private static final String CANDIDATES_BY_TIME = "T";
  private static final String UPLOADS = "U";
  private static final String PART_WRITES = "P";

  private final OriginSet origins;
  private final StoreIndex index;
  private final VersionDecoder decoder;
  private final ExtractListener listener;
  private final SpillingMap map;
  private final int[] undescribedByOrigin;
  private int scannedOrigins;
  private long undescribedWrites;

  /// A version that footers describe.
  ///
  /// @param problem what is known to be missing, or null
  private record Candidate(
      String bucket, String key, IndexedVersion version, @Nullable String problem) {}

  /// What all footers of an upload have in common.
  private record FoundUpload(
      String id, String bucket, String key, PartialManifest.Attributes attributes) {}

  /// A write of the attempt to upload a part that began at `created`.
  private record PartWrite(int part, Instant created, SegmentWrite write, String md5) {}

  private record FoundPart(List<SegmentWrite> writes, NavigableMap<Integer, String> md5ByOrdinal) {}

  FooterImporter(
      OriginSet origins,
      SpillingMap map,
      StoreIndex index,
      VersionDecoder decoder,
      ExtractListener listener) {
    this.map = map;
    this.origins = origins;
    this.index = index;
    this.decoder = decoder;
    this.listener = listener;
    undescribedByOrigin = new int[origins.origins().size()];
  }

  /// Reports the selected objects that may have been stored but cannot be put together.
  void run(ExtractSelection selection, Consumer<ExtractListener.NotRestored> incomplete) {
    index.forgetDoubtfulParts();
    scanOrigins();
    map.scan(CANDIDATES).forEach(entry -> sortByTime(entry.value(Candidate.class)));
    map.scan(UPLOADS).forEach(entry -> addUpload(entry.value(FoundUpload.class)));
    for (var found = map.scan(CANDIDATES_BY_TIME).iterator(); found.hasNext(); ) {
      var candidate = found.next().value(Candidate.class);
      if (selection.includesBucket(candidate.bucket()) && isWanted(candidate)) {
        var problem = findProblem(candidate);
        if (problem == null) {
          addVersion(candidate);
        } else if (selection.includes(candidate.bucket(), candidate.key())
            && !(index.isJournalComplete() && origins.isWholePool())) {
          // With the whole journal and all disks, it is a write that was never acknowledged.
          incomplete.accept(
              new ExtractListener.NotRestored(
                  candidate.bucket(),
                  candidate.key(),
                  null,
                  ExtractListener.Reason.DATA_MISSING,
                  problem + "; the journal does not show whether this write was completed"));
        }
      }
    }
  }

  private void sortByTime(Candidate candidate) {
    var time = StoreIndex.sortable(candidate.version().createdMillis());
    map.put(CANDIDATES_BY_TIME + time + candidate.version().id(), candidate);
  }

  private void scanOrigins() {
    listener.onProgress(PHASE, 0, "");
    IntStream.range(0, origins.origins().size())
        .parallel()
        .forEach(number -> {
          new ShardScanner(origins, number, listener, this::onShard).scan();
          onOriginScanned();
        });
    if (undescribedWrites > 0 && !index.isJournalComplete()) {
      listener.onWarning(
          "Skipped the shards of " + undescribedWrites + " writes that have no valid footer.");
    }
  }

  private synchronized void onOriginScanned() {
    listener.onProgress(PHASE, (double) ++scannedOrigins / origins.origins().size(), "");
  }

  private synchronized void onShard(WriteId writeId, ShardCopy copy) {
    var write = index.findWrite(writeId);
    if (write == null) {
      if (index.isSettled(writeId)) {
        return;
      }
      var footer = origins.readFooter(writeId, copy);
      var prefix = UNDESCRIBED + writeId;
      if (footer == null) {
        int number = undescribedByOrigin[copy.origin()]++;
        if (number < MAX_UNDESCRIBED_PER_ORIGIN) {
          undescribedWrites += map.containsPrefix(prefix) ? 0 : 1;
          map.put(prefix + copy.origin() + "/" + number, copy);
        }
        return;
      }
      write = describe(footer);
      undescribedWrites -= map.containsPrefix(prefix) ? 1 : 0;
      for (var earlier = map.scan(prefix).iterator(); earlier.hasNext(); ) {
        write = write.withCopy(earlier.next().value(ShardCopy.class));
      }
    }
    index.putWrite(null, write.withCopy(copy));
  }

  private SegmentWrite describe(OriginSet.Footer footer) {
    var manifest = footer.manifest();
    var draft = manifest.draft();
    var segment = draft.segment();
    var write =
        SegmentWrite.of(draft.writeId(), segment.ordinal(), draft.layout(), footer.sizeBytes());
    var upload = draft.upload();
    var version = draft.version();
    if (upload != null) {
      map.put(
          UPLOADS + upload.id(),
          new FoundUpload(upload.id(), draft.bucket(), draft.key(), draft.attributes()));
      var md5 = Objects.requireNonNull(manifest.partMd5());
      map.put(
          PART_WRITES + upload.id() + "/" + write.writeId(),
          new PartWrite(upload.part(), draft.created(), write, md5));
      return write;
    }
    var id =
        version == null || !WriteId.isValid(version) || version.equals(draft.writeId().toString())
            ? draft.writeId()
            : WriteId.parse(version);
    index.addOwner(id, write);
    var etag = manifest.etag();
    if (etag != null || !map.containsPrefix(CANDIDATES + id)) {
      long sizeBytes =
          EncryptionMetadata.plaintextBytes(
              draft.attributes().headers(), segment.offset() + segment.sizeBytes());
      var info =
          toInfo(
              draft.attributes(),
              draft.attributes().headers(),
              sizeBytes,
              etag == null ? "" : etag,
              draft.created());
      map.put(
          CANDIDATES + id,
          new Candidate(
              draft.bucket(),
              draft.key(),
              new IndexedVersion(id, List.of(), 0, info.created(), info, false, false, true),
              etag == null ? "its last segment is missing" : null));
    }
    return write;
  }

  /// Makes the parts available to a journaled completion. If the completion may be among the
  /// missing changes, also adds a candidate that consists of the newest attempt at each part.
  private void addUpload(FoundUpload upload) {
    var headers = upload.attributes().headers();
    var partIds = new ArrayList<WriteId>();
    var sizes = new TreeMap<Integer, Long>();
    var md5s = new StringBuilder();
    var created = Instant.MIN;
    for (var entry : partsOf(upload).entrySet()) {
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
    if (!index.mayHaveCompleted(upload.id()) || partIds.isEmpty()) {
      return;
    }
    var info =
        toInfo(
            upload.attributes(),
            EncryptionMetadata.withParts(headers, sizes),
            sizes.values().stream().mapToLong(Long::longValue).sum(),
            md5(md5s.toString()) + "-" + sizes.size(),
            created);
    sortByTime(
        new Candidate(
            upload.bucket(),
            upload.key(),
            new IndexedVersion(partIds.getFirst(), partIds, 0, created, info, false, false, true),
            sizes.lastKey() == partIds.size()
                ? null
                : "parts of its multipart upload are missing"));
  }

  /// Returns the parts by number, and then by the start of each attempt to upload that part.
  private Map<Integer, NavigableMap<Instant, FoundPart>> partsOf(FoundUpload upload) {
    var parts = new TreeMap<Integer, NavigableMap<Instant, FoundPart>>();
    for (var all = map.scan(PART_WRITES + upload.id() + "/").iterator(); all.hasNext(); ) {
      var found = all.next().value(PartWrite.class);
      var attempts = parts.computeIfAbsent(found.part(), _ -> new TreeMap<>());
      var part =
          attempts.computeIfAbsent(
              found.created(), _ -> new FoundPart(new ArrayList<>(), new TreeMap<>()));
      part.writes().add(found.write());
      part.md5ByOrdinal().put(found.write().ordinal(), found.md5());
    }
    return parts;
  }

  /// Returns false if the journal accounts for the version or rules it out.
  private boolean isWanted(Candidate candidate) {
    var version = candidate.version();
    var bucket = index.buckets.get(candidate.bucket());
    if (index.isDiscarded(version.id())) {
      return false;
    }
    if (bucket == null) {
      return !index.isJournalComplete()
          && version.createdMillis()
              > index.bucketDeletedMillis.getOrDefault(candidate.bucket(), Long.MIN_VALUE);
    }
    var history = bucket.history(candidate.key());
    boolean keepsOlder = !index.isJournalComplete() && bucket.versioning != VersioningMode.NEVER;
    return version.createdMillis() >= bucket.createdMillis
        && (keepsOlder || version.createdMillis() >= history.changedMillis())
        && history.find(version.id()) == null;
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
    var older = history.versions().filter(old -> old.createdMillis() <= version.createdMillis());
    long order = older.mapToLong(IndexedVersion::order).findFirst().orElse(Long.MIN_VALUE);
    history.add(version.asUncertain(order, nullVersion));
  }

  /// Without the cluster key, the ETag of an encrypted object is unknown.
  private ObjectInfo toInfo(
      PartialManifest.Attributes attributes,
      Map<String, String> headers,
      long sizeBytes,
      String etag,
      Instant created) {
    boolean hidden = origins.keys() == null && EncryptionMetadata.isEncrypted(headers);
    return VersionAttributes.fromFooterHeaders(
        new ObjectInfo(
            sizeBytes,
            hidden ? "" : etag,
            attributes.contentType(),
            headers,
            attributes.metadata(),
            created));
  }

  private static String md5(String hex) {
    return HexFormat.of().formatHex(Digests.newDigest("MD5").digest(HexFormat.of().parseHex(hex)));
  }
}
