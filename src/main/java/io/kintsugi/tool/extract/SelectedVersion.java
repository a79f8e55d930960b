package io.kintsugi.tool.extract;

import io.kintsugi.common.encryption.EncryptionMetadata;
import org.jspecify.annotations.Nullable;

/// A version together with its place in the store.
record SelectedVersion(
    String bucket, String key, IndexedVersion version, boolean current, boolean isAlsoDirectory) {
  ManifestEntry toEntry(@Nullable String path) {
    var info = version.info();
    return new ManifestEntry(
        bucket,
        key,
        version.publicId(),
        current,
        version.marker(),
        path,
        info.sizeBytes(),
        info.etag(),
        info.created(),
        info.contentType(),
        EncryptionMetadata.strip(info.headers()),
        info.metadata(),
        EncryptionMetadata.mode(info.headers()),
        version.uncertain());
  }
}
