package io.kintsugi.storage.importer.source;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.object.ImportAttributes;
import java.time.Instant;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A version or delete marker in a source's listing.
///
/// @param etag unquoted; null for a delete marker
/// @param latest whether the source calls it the current version
/// @param attributes its tags, lock and ACL if the listing has them, as that of a primary site does
/// @param customerKey whether the listing says that it is encrypted with SSE-C
public record SourceVersion(
    String key,
    String id,
    long sizeBytes,
    @Nullable String etag,
    Instant modified,
    boolean latest,
    @Nullable Map<String, String> attributes,
    boolean customerKey) {
  public static final String NULL_ID = "null";

  private static final Pattern MD5 = Pattern.compile("[0-9a-f]{32}");
  private static final Pattern MULTIPART = Pattern.compile("[0-9a-f]{32}-([1-9][0-9]{0,3}|10000)");

  public SourceVersion(
      String key, String id, long sizeBytes, @Nullable String etag, Instant time, boolean latest) {
    this(key, id, sizeBytes, etag, time, latest, null, false);
  }

  public static SourceVersion of(String key, SiteVersion v) {
    var attributes = v.attributes();
    if (v.primaryClass() != null) {
      attributes = new HashMap<>(attributes);
      attributes.put(ImportAttributes.PRIMARY_CLASS, v.primaryClass());
    }
    return new SourceVersion(
        key, v.id(), v.sizeBytes(), v.etag(), v.modified(), false, attributes, v.customerKey());
  }

  /// Lets the versions of a key share one string.
  public SourceVersion withKey(String shared) {
    return new SourceVersion(
        shared, id, sizeBytes, etag, modified, latest, attributes, customerKey);
  }

  public SourceVersion withAttributes(Map<String, String> values) {
    return new SourceVersion(key, id, sizeBytes, etag, modified, latest, values, customerKey);
  }

  public boolean isMarker() {
    return etag == null;
  }

  /// Returns the number of parts that the ETag names, or 0.
  public int parts() {
    return etag != null && MULTIPART.matcher(etag).matches()
        ? Integer.parseInt(etag.substring(etag.indexOf('-') + 1))
        : 0;
  }

  boolean hasMd5Etag() {
    return etag != null && MD5.matcher(etag).matches();
  }

  /// Returns whether the local version is a copy of this one, or its original.
  public boolean matches(LocalVersion local) {
    return id.equals(idOf(local))
        && (Objects.equals(etag, local.etag()) || Objects.equals(etag, local.visible().etag()))
        && sizeBytes == local.sizeBytes()
        && modified.equals(local.modified());
  }

  /// Returns the id that a local version would have at a source.
  public static String idOf(LocalVersion local) {
    return Objects.requireNonNullElse(local.importedId(), local.visible().id());
  }

  public static String normalizeEtag(String text) {
    var bare = text.replace("\"", "");
    var lower = bare.toLowerCase(Locale.ROOT);
    return MD5.matcher(lower).matches() || MULTIPART.matcher(lower).matches() ? lower : bare;
  }
}
