package io.kintsugi.metadata.backup;

import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.metadata.backup.BackupScope.Listing;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;

/// Lists the differences in a table that SQL restores. The action on each row is read off the
/// result, so the list cannot disagree with the statements.
///
/// @param saved like `before`, a JSON array of rows
record TableComparison(Listing listing, String saved, String before) {
  void addTo(RestorePlan plan, String after) {
    var savedRows = byKey(saved);
    var beforeRows = byKey(before);
    var afterRows = byKey(after);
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
      if (Objects.equals(afterRows.get(key), present)) {
        plan.keep(finding, row == null ? RestorePlan.NEWER : listing.reasonToKeep());
      } else {
        plan.restore(finding, false);
      }
    }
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
