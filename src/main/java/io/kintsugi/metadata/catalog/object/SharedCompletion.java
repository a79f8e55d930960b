package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.common.encryption.EncryptionMetadata.KEY_HEADER;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.object.MultipartPartValidator.StoredPart;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// The steps that complete an upload whose parts refer to one whole source, in order.
///
/// The new version shares the source's segments, but clients see the parts that they copied. That
/// *layout* stays in the row of the upload for as long as any version names it by `layout_id`.
public final class SharedCompletion {
  private static final String LOCK_OWNERS = "SELECT lock_shared_owners($2::uuid[] || $1::uuid)";

  private static final String FIND_OWNER =
      """
      SELECT v.key, v.size_bytes, v.headers,
             bound_headers(v.headers, v.seq, b.former_names) ->> $2::text AS data_key
        FROM version v JOIN bucket b USING (bucket_id) WHERE v.version_id = $1 AND holds_data(v)
      """;

  private static final String SAVE_LAYOUT =
      "UPDATE upload SET part_sizes = $2::bigint[] WHERE version_id = $1";

  /// The upload may have been in a gap of the journal.
  private static final String ASSIGN_LAYOUTS =
      """
      UPDATE version v SET layout_id = ($2::uuid[])[array_position($1::uuid[], v.version_id)],
             part_sizes = coalesce((SELECT u.part_sizes FROM upload u
               WHERE u.version_id = ($2::uuid[])[array_position($1::uuid[], v.version_id)]), '{}')
       WHERE v.version_id = ANY($1::uuid[])
      """;

  private SharedCompletion() {}

  /// Returns the owner of the data that the parts refer to, or null if all have their own. Throws
  /// unless they follow each other from its start.
  ///
  /// @param publicId the S3 version id if the first part stays as it is, for the failure's details
  static @Nullable UUID ownerOf(List<StoredPart> parts, @Nullable String publicId) {
    var owner = parts.getFirst().dataId();
    long offset = 0;
    for (var part : parts) {
      boolean follows =
          owner == null
              ? part.dataId() == null
              : owner.equals(part.dataId()) && part.dataOffset() == offset;
      if (!follows) {
        throw owner == null && publicId != null
            ? unwrittenParts().withDetails(Map.of("version", publicId))
            : unwrittenParts();
      }
      offset += part.sizeBytes();
    }
    return owner;
  }

  private static KintsugiException unwrittenParts() {
    return KintsugiException.conflict(
        "Cannot complete the upload yet: some copied parts have not been written. Retry the"
            + " request.",
        FailureReason.UNWRITTEN_PART);
  }

  /// Locks the owner, and returns `info` with the encryption of its data. Fails unless the parts
  /// reach its end.
  ///
  /// @param deleted the versions that the completion overwrites
  static Future<ObjectInfo> lockAndDescribe(
      SqlConnection tx, UUID owner, BucketKey key, ObjectInfo info, List<UUID> deleted) {
    var locked = Database.run(tx, LOCK_OWNERS, owner, deleted.toArray(UUID[]::new));
    var found = Database.run(tx, FIND_OWNER, owner, KEY_HEADER);
    return Future.all(locked, found)
        .map(_ ->
            found.result().stream()
                .filter(row -> row.getLong("size_bytes") == info.sizeBytes())
                .map(row -> withEncryptionOf(row, key, info))
                .findAny()
                .orElseThrow(SharedCompletion::unwrittenParts));
  }

  private static ObjectInfo withEncryptionOf(Row owner, BucketKey key, ObjectInfo info) {
    var headers = new HashMap<>(ObjectRowMapper.toStringMap(owner.getJsonObject("headers")));
    headers.keySet().removeIf(name -> !EncryptionMetadata.isInternal(name));
    headers.putAll(EncryptionMetadata.strip(info.headers()));
    headers.compute(
        KEY_HEADER, (_, _) -> SharedDataKeys.wrapFor(key.bucket(), key.key(), owner, null));
    return info.withHeaders(headers);
  }

  /// Must follow the insertion of the version, and the completion of its upload.
  public static Future<?> saveLayout(SqlConnection tx, UUID versionId, List<Long> partSizes) {
    return Future.all(
        Database.run(tx, SAVE_LAYOUT, versionId, partSizes.toArray(Long[]::new)),
        assignLayouts(tx, Map.of(versionId, versionId)));
  }

  /// Gives new versions the layouts of their sources.
  public static Future<?> assignLayouts(SqlConnection tx, Map<UUID, UUID> layoutsByVersion) {
    var ids = List.copyOf(layoutsByVersion.keySet());
    return ids.isEmpty()
        ? Future.succeededFuture()
        : Database.run(
            tx,
            ASSIGN_LAYOUTS,
            ids.toArray(UUID[]::new),
            ids.stream().map(layoutsByVersion::get).toArray(UUID[]::new));
  }
}
