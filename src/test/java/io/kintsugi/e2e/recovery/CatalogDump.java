package io.kintsugi.e2e.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.metadata.catalog.BucketUsageAudit;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Dump of the catalog rows that a rebuild must restore.
///
/// Internal bucket ids, `verified` timestamps and scan and heal state are excluded. So are keys
/// changed after the end of the journal in either catalog; [RecoveryWorkload] checks those.
///
/// @param changes `seq kind bucket/key` of every change
/// @param rows by table, each prefixed with `bucket/key` and a tab
record CatalogDump(List<String> changes, Map<String, List<String>> rows) {
  private static final String NO_KEY = "''";
  private static final String VERSION_KEY = "b.name || '/' || r.key";
  private static final String SEGMENT_JOIN =
      " JOIN segment s USING (write_id) LEFT JOIN version v ON v.version_id = s.owner_id"
          + " LEFT JOIN part p ON p.part_id = s.owner_id"
          + " LEFT JOIN upload u ON u.upload_id = p.upload_id"
          + " LEFT JOIN bucket b ON b.bucket_id = coalesce(v.bucket_id, u.bucket_id)";
  private static final String SEGMENT_KEY = "coalesce(b.name || '/' || coalesce(v.key, u.key), '')";
  private static final String BUCKET_JOIN = " JOIN bucket b USING (bucket_id)";

  static CatalogDump capture(Path data) throws Exception {
    var catalog = new NodeDatabase(data);
    assertThat(catalog.query(BucketUsageAudit.MISMATCHES)).as("usage counters").isEmpty();
    var rows = new TreeMap<String, List<String>>();
    rows.put("bucket", read(catalog, "bucket", NO_KEY, ""));
    rows.put("bucket_document", read(catalog, "bucket_document", NO_KEY, ""));
    rows.put("origin", read(catalog, "origin", NO_KEY, ""));
    rows.put("policy", read(catalog, "policy", NO_KEY, ""));
    rows.put("upload", read(catalog, "upload", VERSION_KEY, BUCKET_JOIN));
    rows.put("version", read(catalog, "version", VERSION_KEY, BUCKET_JOIN));
    rows.put("object", read(catalog, "object", VERSION_KEY, BUCKET_JOIN));
    rows.put(
        "part",
        read(
            catalog,
            "part",
            "b.name || '/' || u.key",
            " JOIN upload u USING (upload_id) JOIN bucket b ON b.bucket_id = u.bucket_id"));
    rows.put("segment", read(catalog, "segment", SEGMENT_KEY, SEGMENT_JOIN));
    rows.put("location", read(catalog, "location", SEGMENT_KEY, SEGMENT_JOIN));
    var changes =
        catalog.query(
            "SELECT seq || ' ' || kind || ' ' || coalesce(body->>'bucket', '') || '/'"
                + " || coalesce(body->>'key', '') FROM change ORDER BY seq");
    return new CatalogDump(changes, rows);
  }

  private static List<String> read(NodeDatabase catalog, String table, String key, String join)
      throws Exception {
    return catalog.query(
        "SELECT %s || chr(9) || (to_jsonb(r) - 'bucket_id' - 'verified')::text FROM %s r%s ORDER BY 1"
            .formatted(key, table, join));
  }

  /// Asserts that the rebuilt catalog matches this one up to the last journaled change.
  void assertSame(CatalogDump rebuilt, long lastSeq) {
    var uncertain = new HashSet<String>();
    var all = new ArrayList<>(changes);
    all.addAll(rebuilt.changes());
    for (var change : all) {
      var fields = change.split(" ", 3);
      if (Long.parseLong(fields[0]) > lastSeq) {
        uncertain.add(fields[2]);
      }
    }
    assertThat(lastSeq).as("journaled changes").isGreaterThan(100);
    assertThat(rebuilt.changes().subList(0, Math.toIntExact(lastSeq)))
        .as("changes")
        .isEqualTo(changes.subList(0, Math.toIntExact(lastSeq)));
    rows.forEach((table, before) -> {
      var after = rebuilt.rows().getOrDefault(table, List.of());
      assertThat(withoutKeys(after, uncertain))
          .as("rows of %s, except %s", table, uncertain)
          .isEqualTo(withoutKeys(before, uncertain));
      assertThat(before).as("rows of %s", table).isNotEmpty();
    });
  }

  private static List<String> withoutKeys(List<String> rows, Set<String> uncertain) {
    return rows.stream()
        .filter(row -> !uncertain.contains(row.substring(0, row.indexOf('\t'))))
        .toList();
  }
}
