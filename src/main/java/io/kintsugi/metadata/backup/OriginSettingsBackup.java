package io.kintsugi.metadata.backup;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.TrafficLimits;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.kintsugi.metadata.backup.BackupArchive.TableDump;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.kintsugi.metadata.backup.RestorePlan.Phase;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Backs up the settings of the origins, and plans their return through the registry.
///
/// They come from the registry, because the catalog has no definition of an origin that is as the
/// configuration file declares it. Where an origin is and how it is reached never returns: its data
/// has moved with it.
final class OriginSettingsBackup {
  static final String FEATURE = "origins";

  private static final int VERSION = 1;
  private static final String KIND = "origin";
  private static final String FROM_FILE = "file";

  /// Returns a value to its default in an [OriginChange].
  private static final long UNSET = -1;

  private OriginSettingsBackup() {}

  static SchemaDump dump(List<OriginView> origins) {
    var rows = new JsonArray(origins.stream().map(OriginSettingsBackup::toRow).toList());
    return new SchemaDump(
        FEATURE, VERSION, List.of(new TableDump("origin", rows.size(), rows.encode())));
  }

  private static JsonObject toRow(OriginView view) {
    var origin = view.definition();
    var limits = origin.limitsOrDefault();
    var options =
        new JsonObject()
            .put("priority", origin.priority())
            .put("domain", origin.domain())
            .put("enabled", origin.enabled())
            .put("read_enabled", origin.readEnabled())
            .put("write_enabled", origin.writeEnabled())
            .put("reserve_bytes", origin.reserveBytes())
            .put("capacity_bytes", origin.capacityBytes())
            .put("cost_per_gb", origin.costPerGb())
            .put("size_threshold_bytes", origin.sizeThresholdBytes())
            .put("weight", origin.weight())
            .put("remote", origin.remote())
            .put("bandwidth_limit", limits.bytesPerSecond())
            .put("monthly_requests", limits.monthlyRequests())
            .put("monthly_download_bytes", limits.monthlyDownloadBytes());
    var row =
        new JsonObject()
            .put("id", origin.id())
            .put("kind", origin.kind().label())
            .put("holds_files", origin.holdsFiles())
            .put("source", view.source())
            .put("connection", new JsonObject(new TreeMap<String, Object>(origin.settings())))
            .put("options", options);
    // Numbers compare equal only if they were parsed like those of the backup.
    return new JsonObject(row.encode());
  }

  /// Adds the differences to the plan, and returns the definitions that change.
  static List<OriginDefinition> plan(SchemaDump dump, List<OriginView> origins, RestorePlan plan) {
    if (dump.version() > VERSION) {
      throw BackupArchive.newerVersion("its origins have a newer format");
    }
    var savedById = new TreeMap<String, JsonObject>();
    for (var row : new JsonArray(dump.tables().getFirst().json())) {
      savedById.put(((JsonObject) row).getString("id"), (JsonObject) row);
    }
    var changed = new ArrayList<OriginDefinition>();
    for (var view : origins) {
      var id = view.definition().id();
      var saved = savedById.remove(id);
      if (saved == null) {
        plan.keep(new Finding(KIND, id, State.ONLY_HERE, ""), RestorePlan.NEWER);
        continue;
      }
      var next = planOrigin(saved, view, plan);
      if (next != null) {
        changed.add(next);
      }
    }
    for (var id : savedById.keySet()) {
      plan.keep(new Finding(KIND, id, State.MISSING, ""), "a restore adds no origin");
    }
    return changed;
  }

  private static @Nullable OriginDefinition planOrigin(
      JsonObject saved, OriginView view, RestorePlan plan) {
    var origin = view.definition();
    var present = toRow(view);
    if (differs(saved, present, "kind") || differs(saved, present, "holds_files")) {
      plan.keep(
          new Finding(KIND, origin.id(), State.CHANGED, ""), "another origin has this id now");
      return null;
    }
    if (differs(saved, present, "connection")) {
      plan.keep(describe(saved, present, "connection"), "a restore moves no origin");
    }
    if (!differs(saved, present, "options")) {
      return null;
    }
    var finding = describe(saved, present, "options");
    // A change at run time would override the file from then on.
    if (FROM_FILE.equals(saved.getString("source")) && FROM_FILE.equals(view.source())) {
      plan.keep(finding, "the configuration file sets it");
      return null;
    }
    var change = toChange(saved.getJsonObject("options"), origin);
    var next = change.applyTo(origin).build();
    var request = new ChangeOrigin(origin.id(), change, plan.request().accepted());
    plan.restoreIndependently(
        origin.mayBeRestrictedBy(next) ? Phase.RESTRICT : Phase.PROVIDE,
        finding,
        false,
        bus -> bus.call(OriginRegistryContract.CHANGE_ORIGIN, request));
    return next;
  }

  private static boolean differs(JsonObject saved, JsonObject present, String field) {
    return !Objects.equals(saved.getValue(field), present.getValue(field));
  }

  private static Finding describe(JsonObject saved, JsonObject present, String field) {
    var detail = DifferenceText.ofFields(saved.getJsonObject(field), present.getJsonObject(field));
    return new Finding(KIND, saved.getString("id"), State.CHANGED, detail);
  }

  private static OriginChange toChange(JsonObject options, OriginDefinition present) {
    boolean remote = requireNonNull(options.getBoolean("remote"));
    return new OriginChange(
        null,
        options.getInteger("priority"),
        options.getString("domain"),
        options.getBoolean("enabled"),
        options.getBoolean("read_enabled"),
        options.getBoolean("write_enabled"),
        options.getLong("reserve_bytes"),
        options.getLong("capacity_bytes"),
        options.getDouble("cost_per_gb"),
        orUnset(options, "size_threshold_bytes"),
        options.getDouble("weight"),
        null,
        remote == present.remote() ? null : remote,
        new TrafficLimits(
            orUnset(options, "bandwidth_limit"),
            orUnset(options, "monthly_requests"),
            orUnset(options, "monthly_download_bytes")));
  }

  private static long orUnset(JsonObject options, String field) {
    return requireNonNullElse(options.getLong(field), UNSET);
  }
}
