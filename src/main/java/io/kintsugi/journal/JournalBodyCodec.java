package io.kintsugi.journal;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;

/// Encodes the body of a journal record as JSON lines: a header with the cluster id, then one line
/// per change or snapshot row.
@Pure
public final class JournalBodyCodec {
  record Head(String cluster) {}

  record Body<T>(String cluster, List<T> entries) {}

  private JournalBodyCodec() {}

  public static String changes(String cluster, List<Change> changes) {
    return body(cluster, changes);
  }

  public static String rows(String cluster, List<SnapshotRow> rows) {
    return body(cluster, rows);
  }

  private static String body(String cluster, List<? extends Record> entries) {
    var text = new StringBuilder(JsonCodec.text(new Head(cluster))).append('\n');
    entries.forEach(entry -> text.append(JsonCodec.text(entry)).append('\n'));
    return text.toString();
  }

  /// @throws IllegalArgumentException if the header line is missing or malformed
  public static String cluster(String body) {
    int end = body.indexOf('\n');
    if (end < 0) {
      throw new IllegalArgumentException("record body has no header line");
    }
    return JsonCodec.decode(body.substring(0, end), Head.class).cluster();
  }

  /// @throws IllegalArgumentException if an entry is malformed
  public static <T extends Record> List<T> entries(String body, Class<T> type) {
    var entries = new ArrayList<T>();
    int at = body.indexOf('\n') + 1;
    while (at < body.length()) {
      int end = body.indexOf('\n', at);
      entries.add(JsonCodec.decode(body.substring(at, end < 0 ? body.length() : end), type));
      at = end < 0 ? body.length() : end + 1;
    }
    return entries;
  }
}
