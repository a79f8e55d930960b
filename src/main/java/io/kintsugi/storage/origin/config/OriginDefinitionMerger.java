package io.kintsugi.storage.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.core.KintsugiException;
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

  /// Fails with INVALID_REQUEST if the change would switch encryption on or off.
  public static OriginDefinition merge(OriginDefinition current, OriginChange change) {
    var merged =
        change
            .applyTo(current)
            .settings(mergeEntries(current.settings(), change.settings()))
            .build();
    if (merged.encryptsAtRest() != current.encryptsAtRest()) {
      throw KintsugiException.invalid(
          "Cannot change encrypt_at_rest of origin %s. Add another origin and drain this one."
              .formatted(current.id()));
    }
    return merged;
  }

  public static OriginCredentials merge(
      OriginCredentials current, @Nullable OriginCredentials change) {
    return change == null
        ? current
        : new OriginCredentials(mergeEntries(current.values(), change.values()));
  }

  private static Map<String, String> mergeEntries(
      Map<String, String> current, @Nullable Map<String, String> change) {
    var merged = new HashMap<>(current);
    if (change != null) {
      merged.putAll(change);
      merged.values().removeIf(String::isEmpty);
    }
    return merged;
  }

  /// Makes a local path inside the data directory relative, so that the stored definition stays
  /// valid when that directory is moved or copied.
  public static OriginDefinition relativize(
      OriginDefinition definition, @Nullable String dataDirectory) {
    var path = definition.settings().getOrDefault("path", "");
    boolean inDataDirectory =
        definition.kind() == OriginKind.LOCAL && path.startsWith(dataDirectory + "/");
    return dataDirectory != null && inDataDirectory
        ? withPath(definition, path.substring(dataDirectory.length() + 1))
        : definition;
  }

  /// Reverses [#relativize] against the current data directory.
  public static OriginDefinition resolve(OriginDefinition stored, @Nullable String dataDirectory) {
    var path = stored.settings().getOrDefault("path", "");
    boolean inDataDirectory =
        stored.kind() == OriginKind.LOCAL && !path.isEmpty() && !path.startsWith("/");
    return dataDirectory != null && inDataDirectory
        ? withPath(stored, dataDirectory + "/" + path)
        : stored;
  }

  public static OriginDefinition withPath(OriginDefinition definition, String path) {
    var settings = mergeEntries(definition.settings(), Map.of("path", path));
    return definition.toBuilder().settings(settings).build();
  }

  /// Returns whether the change requires a new driver.
  public static boolean requiresReopen(OriginDefinition current, OriginDefinition changed) {
    return changesBackend(current, changed)
        || current.enabled() != changed.enabled()
        || (current.kind() == OriginKind.S3 && current.capacityBytes() != changed.capacityBytes());
  }

  /// Returns whether the change affects which storage is used, or how it is reached.
  public static boolean changesBackend(OriginDefinition current, OriginDefinition changed) {
    return !current.settings().equals(changed.settings())
        || current.kind() != changed.kind()
        || current.holdsFiles() != changed.holdsFiles();
  }

  /// Returns the names of the fields that differ.
  public static List<String> differences(OriginDefinition a, OriginDefinition b) {
    var names = new ArrayList<String>();
    addIfDifferent(names, "kind", a.kind(), b.kind());
    addIfDifferent(names, "role", a.holdsFiles(), b.holdsFiles());
    addIfDifferent(names, "priority", a.priority(), b.priority());
    addIfDifferent(names, "domain", a.domain(), b.domain());
    addIfDifferent(names, "enabled", a.enabled(), b.enabled());
    addIfDifferent(names, "read_enabled", a.readEnabled(), b.readEnabled());
    addIfDifferent(names, "write_enabled", a.writeEnabled(), b.writeEnabled());
    addIfDifferent(names, "reserve_bytes", a.reserveBytes(), b.reserveBytes());
    addIfDifferent(names, "capacity", a.capacityBytes(), b.capacityBytes());
    addIfDifferent(names, "cost_per_gb", a.costPerGb(), b.costPerGb());
    addIfDifferent(names, "size_threshold", a.sizeThresholdBytes(), b.sizeThresholdBytes());
    addIfDifferent(names, "weight", a.weight(), b.weight());
    addIfDifferent(names, "remote", a.remote(), b.remote());
    var first = a.limitsOrDefault();
    var second = b.limitsOrDefault();
    addIfDifferent(names, "bandwidth_limit", first.bytesPerSecond(), second.bytesPerSecond());
    addIfDifferent(names, "monthly_requests", first.monthlyRequests(), second.monthlyRequests());
    addIfDifferent(
        names, "monthly_download", first.monthlyDownloadBytes(), second.monthlyDownloadBytes());
    var settings = new TreeSet<>(a.settings().keySet());
    settings.addAll(b.settings().keySet());
    settings.forEach(
        name -> addIfDifferent(names, name, a.settings().get(name), b.settings().get(name)));
    return names;
  }

  private static void addIfDifferent(
      List<String> names, String name, @Nullable Object a, @Nullable Object b) {
    if (!Objects.equals(a, b)) {
      names.add(name);
    }
  }
}
