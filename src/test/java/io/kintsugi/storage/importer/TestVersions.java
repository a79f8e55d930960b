package io.kintsugi.storage.importer;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.CatalogImportContract.VisibleVersion;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.time.Instant;

/// Builds versions at a source and here. An id that starts with `m` makes a delete marker.
public final class TestVersions {
  private TestVersions() {}

  public static SourceVersion version(String key, String id, int second, boolean latest) {
    return new SourceVersion(
        key, id, 0, id.startsWith("m") ? null : "etag", Instant.ofEpochSecond(second), latest);
  }

  public static LocalVersion importedCopyOf(SourceVersion v, String source) {
    return new LocalVersion(
        v.key(),
        "x" + v.id(),
        0,
        v.etag(),
        v.modified(),
        v.id(),
        source,
        "",
        "",
        false,
        false,
        new VisibleVersion(v.id(), v.etag(), "", false));
  }

  public static LocalVersion originalOf(SourceVersion v) {
    var visible = new VisibleVersion(v.id(), v.etag(), "", false);
    return new LocalVersion(
        v.key(), v.id(), 0, v.etag(), v.modified(), null, null, "", "", false, false, visible);
  }

  /// Returns a copy with the properties that a text names: `locked`, `retagged`, `foreign`,
  /// `sse-c`.
  public static LocalVersion copyThatIs(String properties) {
    return new LocalVersion(
        "k",
        "x",
        0,
        "etag",
        Instant.EPOCH,
        properties.contains("foreign") ? null : "v1",
        "s",
        "",
        properties.contains("retagged") ? "other" : "",
        properties.contains("locked"),
        false,
        new VisibleVersion("v1", "etag", "", properties.contains("sse-c")));
  }
}
