package io.kintsugi.metadata.backup;

import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.metadata.backup.BackupScope.Listing;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Lists the differences in a table. If SQL restores it, the action on each row is read off the
/// result, so the list cannot disagree with the statements.
///
/// @param saved like `before`, a JSON array of rows
record TableComparison(Listing listing, String saved, String before) {
  /// A row that differs. It is null on the side that lacks it.
  record Row(Finding finding, @Nullable JsonObject saved, @Nullable JsonObject present) {}

  void addTo(RestorePlan plan, String after) {
    var afterRows = byKey(after);
    for (var row : differences()) {
      if (Objects.equals(afterRows.get(row.finding().name()), row.present())) {
        plan.keep(row.finding(), row.saved() == null ? RestorePlan.NEWER : listing.reasonToKeep());
      } else {
        plan.restore(row.finding(), false);
      }
    }
  }

  List<Row> differences() {
    var savedRows = byKey(saved);
    var beforeRows = byKey(before);
    var differences = new ArrayList<Row>();
    var keys = new TreeSet<>(savedRows.keySet());
    keys.addAll(beforeRows.keySet());
    for (var key : keys) {
      var row = savedRows.get(key);
      var present = beforeRows.get(key);
      if (Objects.equals(row, present)) {
        continue;
      }
      var detail = row == null || present == null ? "" : DifferenceText.ofFields(row, present);
      var finding = new Finding(listing.kind(), key, State.of(row, present), detail);
      differences.add(new Row(finding, row, present));
    }
    return differences;
  }

  private Map<String, JsonObject> byKey(String json) {
    var rows = new TreeMap<String, JsonObject>();
    for (var each : new JsonArray(json)) {
      var row = (JsonObject) each;
      row.remove("version");
      rows.put(row.getString(listing.key()), row);
    }
    return rows;
  }
}
