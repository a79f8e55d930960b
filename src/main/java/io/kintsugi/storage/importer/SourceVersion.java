package io.kintsugi.storage.importer;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A version or delete marker in a source's listing.
///
/// @param etag unquoted; null for a delete marker
/// @param latest whether the source calls it the current version
record SourceVersion(
    String key,
    String id,
    long sizeBytes,
    @Nullable String etag,
    Instant modified,
    boolean latest) {
  static final String NULL_ID = "null";

  private static final Pattern MD5 = Pattern.compile("[0-9a-f]{32}");
  private static final Pattern MULTIPART = Pattern.compile("[0-9a-f]{32}-([1-9][0-9]{0,3}|10000)");

  /// Lets the versions of a key share one string.
  SourceVersion withKey(String shared) {
    return new SourceVersion(shared, id, sizeBytes, etag, modified, latest);
  }

  boolean isMarker() {
    return etag == null;
  }

  /// Returns the number of parts that the ETag names, or 0.
  int parts() {
    return etag != null && MULTIPART.matcher(etag).matches()
        ? Integer.parseInt(etag.substring(etag.indexOf('-') + 1))
        : 0;
  }

  boolean hasMd5Etag() {
    return etag != null && MD5.matcher(etag).matches();
  }

  /// Returns whether the local version is a copy of this one.
  boolean matches(LocalVersion local) {
    return id.equals(local.importedId())
        && Objects.equals(etag, local.etag())
        && sizeBytes == local.sizeBytes()
        && modified.equals(local.modified());
  }

  static String normalizeEtag(String text) {
    var bare = text.replace("\"", "");
    var lower = bare.toLowerCase(Locale.ROOT);
    return MD5.matcher(lower).matches() || MULTIPART.matcher(lower).matches() ? lower : bare;
  }
}
