package io.kintsugi.contract.importer;

import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for imports. A request with an `epoch` fails with CONFLICT (`what=lease`) if
/// another node has taken over the imports.
public final class CatalogImportContract {
  /// The most versions that one response holds, and so the most that an imported key can have.
  public static final int MAX_VERSIONS = 50_000;

  public static final RpcMethod<ListImportRows, ImportRows> LIST_IMPORT_ROWS =
      new RpcMethod<>("catalog.call.list-import-rows.v1", ListImportRows.class, ImportRows.class);
  public static final RpcMethod<SaveImportRow, EmptyResponse> SAVE_IMPORT_ROW =
      new RpcMethod<>("catalog.call.save-import-row.v1", SaveImportRow.class, EmptyResponse.class);
  public static final RpcMethod<SaveImportProgress, EmptyResponse> SAVE_IMPORT_PROGRESS =
      new RpcMethod<>(
          "catalog.call.save-import-progress.v1", SaveImportProgress.class, EmptyResponse.class);
  public static final RpcMethod<DeleteImportRow, EmptyResponse> DELETE_IMPORT_ROW =
      new RpcMethod<>(
          "catalog.call.delete-import-row.v1", DeleteImportRow.class, EmptyResponse.class);
  public static final RpcMethod<ListBucketClaims, BucketClaims> LIST_BUCKET_CLAIMS =
      new RpcMethod<>(
          "catalog.call.list-bucket-claims.v1", ListBucketClaims.class, BucketClaims.class);
  public static final RpcMethod<SaveBucketClaim, EmptyResponse> SAVE_BUCKET_CLAIM =
      new RpcMethod<>(
          "catalog.call.save-bucket-claim.v1", SaveBucketClaim.class, EmptyResponse.class);
  public static final RpcMethod<ListKeys, KeyPage> LIST_KEYS =
      new RpcMethod<>("catalog.call.list-keys.v1", ListKeys.class, KeyPage.class);
  public static final RpcMethod<GetKeyHistories, KeyHistories> GET_KEY_HISTORIES =
      new RpcMethod<>(
          "catalog.call.get-key-histories.v1", GetKeyHistories.class, KeyHistories.class);
  public static final RpcMethod<ImportDeleteMarker, ImportedMarker> IMPORT_DELETE_MARKER =
      new RpcMethod<>(
          "catalog.call.import-delete-marker.v1", ImportDeleteMarker.class, ImportedMarker.class);

  public static final RpcMethod<FindContent, FoundContent> FIND_CONTENT =
      new RpcMethod<>("catalog.call.find-content.v1", FindContent.class, FoundContent.class);
  public static final RpcMethod<CheckCopies, CheckedCopies> CHECK_COPIES =
      new RpcMethod<>("catalog.call.check-copies.v1", CheckCopies.class, CheckedCopies.class);

  /// A row of `import_task`.
  ///
  /// @param credentials encrypted with the cluster key; null once the import has ended
  /// @param hiddenKeys null if none were looked for
  /// @param pass the number of the current or latest pass
  /// @param progress a `PassReport` as JSON. It may be that of an earlier pass.
  public record ImportRow(
      String id,
      ImportSource source,
      ImportPace pace,
      @Nullable String credentials,
      @Nullable HiddenKeys hiddenKeys,
      ImportState state,
      List<ImportStep> steps,
      int pass,
      @Nullable String error,
      Instant created,
      @Nullable String progress) {
    public ImportRow {
      steps = List.copyOf(steps);
    }

    public HiddenKeys lastSearch() {
      return Objects.requireNonNullElse(hiddenKeys, HiddenKeys.NOT_SEARCHED);
    }
  }

  /// The result of the last search for objects that MinIO does not list. It is stored as JSON, and
  /// 1.0.0-rc.3 has stored only the first two members.
  ///
  /// @param searched when the search began; null unless it was complete
  /// @param names `BUCKET/KEY` of each
  /// @param versionIds by name, oldest first, where they are known
  /// @param drives the directories that were searched, on the operator's machine
  /// @param accepted what the last request to finish has accepted
  public record HiddenKeys(
      @Nullable Instant searched,
      List<String> names,
      Map<String, List<String>> versionIds,
      List<String> drives,
      AcceptedRisks accepted) {
    public static final HiddenKeys NOT_SEARCHED =
        new HiddenKeys(null, List.of(), Map.of(), List.of(), AcceptedRisks.NONE);

    public HiddenKeys {
      names = List.copyOf(names);
      versionIds = Map.copyOf(Objects.requireNonNullElse(versionIds, Map.of()));
      drives = List.copyOf(Objects.requireNonNullElse(drives, List.of()));
      accepted = Objects.requireNonNullElse(accepted, AcceptedRisks.NONE);
    }

    public HiddenKeys withAccepted(AcceptedRisks risks) {
      return new HiddenKeys(searched, names, versionIds, drives, risks);
    }
  }

  /// Lists imports.
  ///
  /// @param id null for all imports, oldest first
  public record ListImportRows(@Nullable String id) {}

  public record ImportRows(List<ImportRow> rows) {
    public ImportRows {
      rows = List.copyOf(rows);
    }
  }

  /// Creates or replaces the row. A finished import loses its claims.
  public record SaveImportRow(ImportRow row, long epoch) {}

  /// Unlike [SaveImportRow], this is not journaled.
  public record SaveImportProgress(String id, String progress, long epoch) {}

  /// Also deletes the import's claims.
  public record DeleteImportRow(String id, long epoch) {}

  /// Reserves a bucket for one import, and keeps retention rules from applying to it.
  ///
  /// @param bucketCreated tells the bucket from a later one of that name; null until it exists
  /// @param settings digests of the settings as they were last imported, by name, and one entry
  ///   with the state that guards the deletions
  /// @param cancelled whether the import was cancelled; ignored when a claim is saved
  public record BucketClaim(
      String bucket,
      String importId,
      @Nullable Instant bucketCreated,
      Map<String, String> settings,
      boolean cancelled) {
    public BucketClaim {
      settings = Map.copyOf(settings);
    }
  }

  /// Lists the claims on buckets.
  ///
  /// @param bucket null for all claims
  public record ListBucketClaims(@Nullable String bucket) {}

  public record BucketClaims(List<BucketClaim> claims) {
    public BucketClaims {
      claims = List.copyOf(claims);
    }
  }

  public record SaveBucketClaim(BucketClaim claim, long epoch) {}

  /// Lists up to `max` keys that have a version or a delete marker, in UTF-8 order.
  ///
  /// @param after empty for the first page
  /// @param through the last key to list; null for no bound
  public record ListKeys(String bucket, String after, @Nullable String through, int max) {}

  public record KeyPage(List<String> keys) {
    public KeyPage {
      keys = List.copyOf(keys);
    }
  }

  public record GetKeyHistories(String bucket, List<String> keys) {
    public GetKeyHistories {
      keys = List.copyOf(keys);
    }
  }

  /// The live versions of some keys.
  ///
  /// @param versions oldest first within each key
  /// @param tooMany true if the keys have more than [#MAX_VERSIONS], or if these are too large
  ///   together. None is returned then.
  public record KeyHistories(List<LocalVersion> versions, boolean tooMany) {
    public KeyHistories {
      versions = List.copyOf(versions);
    }
  }

  /// A live version or delete marker. See [ImportAttributes] for the imported values.
  ///
  /// @param versionId the internal id
  /// @param etag the one from the source if the version was imported; null for a delete marker
  /// @param importedId null unless the version was imported
  /// @param state the digest of the current tags and lock
  /// @param locked whether Object Lock protects it
  /// @param ahead whether it has the mark [ImportAttributes#AHEAD]
  public record LocalVersion(
      String key,
      String versionId,
      long sizeBytes,
      @Nullable String etag,
      Instant modified,
      @Nullable String importedId,
      @Nullable String source,
      String importedState,
      String state,
      boolean locked,
      boolean ahead,
      VisibleVersion visible) {
    /// Returns the version as if it had been imported from a source, and not changed since.
    public LocalVersion asCopyFrom(String sourceId) {
      var id = visible.id();
      return new LocalVersion(
          key, versionId, sizeBytes, etag, modified, id, sourceId, state, state, locked, false,
          visible);
    }

    public boolean isChangedByClient() {
      return !state.equals(importedState);
    }
  }

  /// What clients see of a version, and so what another site's copy of it has.
  ///
  /// @param attributesDigest covers [SiteFeedContract#COPIED_ATTRIBUTES]
  /// @param customerKey whether it is encrypted with SSE-C
  public record VisibleVersion(
      String id, @Nullable String etag, String attributesDigest, boolean customerKey) {}

  /// Looks for a live or retained version of a key that has this content. It ignores those with
  /// SSE-C, and those that are known to be unreadable.
  public record FindContent(String bucket, String key, long sizeBytes, String etag) {}

  /// A version with its internal id. Both are null if there is none.
  public record FoundContent(@Nullable String versionId, @Nullable ObjectInfo info) {}

  /// Asks which versions are live and have all their shards.
  ///
  /// @param versionIds up to 2,000 internal ids
  /// @param origins the ids of those whose shards count
  public record CheckCopies(String bucket, List<String> versionIds, List<String> origins) {
    public CheckCopies {
      versionIds = List.copyOf(versionIds);
      origins = List.copyOf(origins);
    }
  }

  /// For each version that is live, whether it has the bucket's parity, with every shard durable
  /// and on an origin of its own, and no known damage.
  public record CheckedCopies(Map<String, Boolean> redundant) {
    public CheckedCopies {
      redundant = Map.copyOf(redundant);
    }
  }

  /// Adds a delete marker with [ImportAttributes]. Fails like the commit of an imported version.
  public record ImportDeleteMarker(String bucket, String key, Map<String, String> attributes) {
    public ImportDeleteMarker {
      attributes = Map.copyOf(attributes);
    }
  }

  /// The internal id of a new delete marker.
  public record ImportedMarker(String versionId) {}

  private CatalogImportContract() {}
}
