package io.kintsugi.metadata.backup;

import io.kintsugi.common.placement.StorageClassRules;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.StorageClassContract;
import io.kintsugi.contract.origin.StorageClassContract.ChangeClass;
import io.kintsugi.contract.origin.StorageClassContract.ListEdit;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.kintsugi.metadata.backup.RestorePlan.Phase;
import io.kintsugi.metadata.backup.TableComparison.Row;
import io.vertx.core.json.JsonObject;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Plans the return of storage classes. Each change passes the checks of an operator's.
///
/// Origins and layouts come first, because overflows and buckets refer to the classes. Users who
/// regain a class are a change of their own, which widens access.
final class StorageClassRestore {
  static final String TABLE = "storage_class";

  private StorageClassRestore() {}

  static void plan(TableComparison table, Set<String> originIds, RestorePlan plan) {
    var rows = table.differences();
    var newerOrigins =
        rows.stream()
            .filter(row -> row.saved() == null)
            .flatMap(row -> listOf(row.present(), "origins").stream())
            .collect(Collectors.toSet());
    // A class must give up an origin before another can take it.
    for (var row :
        rows.stream()
            .sorted(Comparator.comparing(row -> edit(row, "origins").removed().isEmpty()))
            .toList()) {
      var saved = row.saved();
      if (saved == null) {
        plan.keep(row.finding(), RestorePlan.NEWER);
      } else if (!originIds.containsAll(edit(row, "origins").added())) {
        plan.keep(row.finding(), "one of its origins was removed");
      } else if (listOf(saved, "origins").stream().anyMatch(newerOrigins::contains)) {
        plan.keep(row.finding(), "one of its origins is in a class that was added since");
      } else {
        planDefinition(row, saved, plan);
        planOverflow(row, saved, plan);
        planAddedUsers(row, plan);
      }
    }
  }

  private static void planDefinition(Row row, JsonObject saved, RestorePlan plan) {
    var present = row.present();
    var layout = layoutOf(saved);
    var origins = edit(row, "origins");
    var s3Names = edit(row, "s3_names");
    var users = new ListEdit(List.of(), edit(row, "users").removed());
    if (present != null
        && layout.equals(layoutOf(present))
        && Stream.of(origins, s3Names, users).allMatch(ListEdit.NONE::equals)) {
      return;
    }
    var change =
        new ChangeClass(
            row.finding().name(),
            origins,
            layout,
            s3Names,
            null,
            null,
            users,
            plan.request().accepted());
    var method =
        present == null ? StorageClassContract.CREATE_CLASS : StorageClassContract.CHANGE_CLASS;
    plan.restoreIndependently(Phase.PROVIDE, row.finding(), false, bus -> bus.call(method, change));
  }

  private static void planOverflow(Row row, JsonObject saved, RestorePlan plan) {
    var detail = DifferenceText.ofFields(overflowOf(saved), overflowOf(row.present()));
    if (detail.isEmpty()) {
      return;
    }
    var change =
        new ChangeClass(
            row.finding().name(),
            ListEdit.NONE,
            null,
            ListEdit.NONE,
            Objects.requireNonNullElse(saved.getString("overflow"), StorageClassRules.NO_OVERFLOW),
            saved.getInteger("overflow_percent"),
            ListEdit.NONE,
            plan.request().accepted());
    planChange(change, detail, false, plan);
  }

  private static void planAddedUsers(Row row, RestorePlan plan) {
    var added = edit(row, "users").added();
    if (!added.isEmpty()) {
      var change =
          new ChangeClass(
              row.finding().name(),
              ListEdit.NONE,
              null,
              ListEdit.NONE,
              null,
              null,
              ListEdit.adding(added),
              plan.request().accepted());
      planChange(change, "may be used by " + String.join(", ", added), true, plan);
    }
  }

  private static void planChange(
      ChangeClass change, String detail, boolean widens, RestorePlan plan) {
    plan.restoreIndependently(
        Phase.CONFIGURE,
        new Finding("storage-class", change.name(), State.CHANGED, detail),
        widens,
        bus -> bus.call(StorageClassContract.CHANGE_CLASS, change));
  }

  private static JsonObject overflowOf(@Nullable JsonObject row) {
    return new JsonObject()
        .put("overflow", row == null ? null : row.getValue("overflow"))
        .put("overflow_percent", row == null ? null : row.getValue("overflow_percent"));
  }

  private static ErasureLayout layoutOf(JsonObject row) {
    return new ErasureLayout(row.getInteger("k"), row.getInteger("m"));
  }

  /// Returns what turns the present list into the saved one.
  private static ListEdit edit(Row row, String column) {
    return ListEdit.between(listOf(row.present(), column), listOf(row.saved(), column));
  }

  private static List<String> listOf(@Nullable JsonObject row, String column) {
    return row == null
        ? List.of()
        : row.getJsonArray(column).stream().map(String::valueOf).toList();
  }
}
