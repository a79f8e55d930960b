package io.kintsugi.tool.extract;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// A version together with its place in the store.
///
/// @param bucket the name in paths and in the manifest
/// @param writtenTo the name to which its data key is bound
record SelectedVersion(
    String bucket,
    String writtenTo,
    String key,
    IndexedVersion version,
    @Nullable Instant deleted,
    boolean current,
    boolean isAlsoDirectory,
    @Nullable String storageClass) {
  /// A key can have many deleted null versions, so they go by their internal ids.
  String publicId() {
    boolean isNull = version.nullVersion() && deleted == null;
    return isNull ? VersioningMode.NULL_ID : version.id().toString();
  }

  ManifestEntry toEntry(@Nullable String path) {
    var info = version.info();
    return new ManifestEntry(
        bucket,
        key,
        publicId(),
        current,
        version.marker(),
        path,
        info.sizeBytes(),
        info.etag(),
        Instant.ofEpochMilli(version.createdMillis()),
        deleted,
        info.contentType(),
        EncryptionMetadata.strip(info.headers()),
        info.metadata(),
        EncryptionMetadata.mode(info.headers()),
        storageClass,
        version.uncertain());
  }
}
