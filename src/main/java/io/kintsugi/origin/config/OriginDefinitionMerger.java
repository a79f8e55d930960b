package io.kintsugi.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Applies partial updates to origin definitions, compares them and converts them to and from their
/// stored form.
@Pure
public final class OriginDefinitionMerger {
  private OriginDefinitionMerger() {}

  public static OriginDefinition changed(OriginDefinition old, OriginChange change) {
    return change.saidOf(old).settings(merged(old.settings(), change.settings())).done();
  }

  public static OriginCredentials changed(
      OriginCredentials old, @Nullable OriginCredentials change) {
    return change == null ? old : new OriginCredentials(merged(old.values(), change.values()));
  }

  private static Map<String, String> merged(
      Map<String, String> old, @Nullable Map<String, String> change) {
    var all = new HashMap<>(old);
    if (change != null) {
      all.putAll(change);
      all.values().removeIf(String::isEmpty);
    }
    return all;
  }

  /// Makes a local path inside the data directory relative, so that the stored definition stays
  /// valid when that directory is moved or copied.
  public static OriginDefinition kept(OriginDefinition said, @Nullable String data) {
    var path = said.settings().getOrDefault("path", "");
    boolean below = said.kind().equals("local") && path.startsWith(data + "/");
    return data != null && below ? at(said, path.substring(data.length() + 1)) : said;
  }

  /// Reverses [#relativize] against the current data directory.
  public static OriginDefinition found(OriginDefinition kept, @Nullable String data) {
    var path = kept.settings().getOrDefault("path", "");
    boolean below = kept.kind().equals("local") && !path.isEmpty() && !path.startsWith("/");
    return data != null && below ? at(kept, data + "/" + path) : kept;
  }

  private static OriginDefinition at(OriginDefinition definition, String path) {
    var settings = merged(definition.settings(), Map.of("path", path));
    return definition.draft().settings(settings).done();
  }

  /// Returns whether the change requires a new driver.
  public static boolean movesPlace(OriginDefinition old, OriginDefinition changed) {
    return !old.settings().equals(changed.settings())
        || old.enabled() != changed.enabled()
        || (old.kind().equals("s3") && old.capacityBytes() != changed.capacityBytes());
  }

  /// Returns the names of the fields that differ.
  public static List<String> differences(OriginDefinition a, OriginDefinition b) {
    var names = new ArrayList<String>();
    note(names, "kind", a.kind(), b.kind());
    note(names, "priority", a.priority(), b.priority());
    note(names, "domain", a.domain(), b.domain());
    note(names, "enabled", a.enabled(), b.enabled());
    note(names, "read_enabled", a.readEnabled(), b.readEnabled());
    note(names, "write_enabled", a.writeEnabled(), b.writeEnabled());
    note(names, "reserve_bytes", a.reserveBytes(), b.reserveBytes());
    note(names, "capacity", a.capacityBytes(), b.capacityBytes());
    note(names, "cost_per_gb", a.costPerGb(), b.costPerGb());
    note(names, "size_threshold", a.sizeThresholdBytes(), b.sizeThresholdBytes());
    note(names, "weight", a.weight(), b.weight());
    var settings = new TreeSet<>(a.settings().keySet());
    settings.addAll(b.settings().keySet());
    settings.forEach(name -> note(names, name, a.settings().get(name), b.settings().get(name)));
    return names;
  }

  private static void note(
      List<String> names, String name, @Nullable Object a, @Nullable Object b) {
    if (!Objects.equals(a, b)) {
      names.add(name);
    }
  }
}
