package io.kintsugi.storage.tree.registry;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;

/// Validates a tree definition, normalizes its paths and applies defaults.
@Pure
public final class TreeDefinitionValidator {
  private static final int MAX_SOURCES = 16;
  private static final int DEFAULT_REPLICATION_FACTOR = 2;
  private static final int MAX_PATH_CHARS = 1024;
  private static final long MIN_VERIFY_INTERVAL_MILLIS = 3_600_000;

  private TreeDefinitionValidator() {}

  /// Throws VALIDATION_ERROR with one detail per invalid field.
  public static PutTree validateAndNormalize(PutTree request, Predicate<String> isFileOrigin) {
    var errors = new LinkedHashMap<String, String>();

    if (request.sources().isEmpty() || request.sources().size() > MAX_SOURCES) {
      errors.put("sources", "must be 1 to " + MAX_SOURCES + ", not " + request.sources().size());
    }
    var sources = new ArrayList<Source>();
    for (int i = 0; i < request.sources().size(); i++) {
      var source = request.sources().get(i);
      var path = trimSlashes(source.path());
      if (!isFileOrigin.test(source.originId())) {
        errors.put(
            "sources[" + i + "].origin",
            "must name an origin added with role=files, not " + source.originId());
      }
      if (!path.isEmpty() && (path.length() > MAX_PATH_CHARS || !TreePathMapper.isValidKey(path))) {
        errors.put("sources[" + i + "].path", "is not a valid relative path: " + source.path());
      }
      if (path.toLowerCase(Locale.ROOT).startsWith(".kintsugi")) {
        errors.put("sources[" + i + "].path", "is reserved for internal use: " + path);
      }
      sources.add(new Source(source.originId(), path, source.priority()));
    }
    boolean mirrored =
        request.maintenance() != null && request.maintenance().mirror() == MirrorMode.EQUAL;
    checkOverlaps(sources, request.writes() || mirrored, errors);
    checkMaintenancePolicy(request, errors);
    request.exclude().stream()
        .filter(pattern -> !PathExclusions.isValidPattern(pattern))
        .forEach(
            pattern -> errors.put("exclude", "must be names or paths without **, not " + pattern));
    int replicationFactor = resolveReplicationFactor(request, errors);
    if (!errors.isEmpty()) {
      var messages = new ArrayList<String>();
      errors.forEach((field, message) -> messages.add(field + " " + message));
      throw new KintsugiException(
          FailureCode.VALIDATION_ERROR, String.join("; ", messages), errors);
    }
    return new PutTree(
        request.name(),
        sources,
        request.conflicts(),
        request.ifVersion(),
        request.writes(),
        replicationFactor,
        request.maintenance(),
        request.partialListings(),
        request.exclude());
  }

  private static int resolveReplicationFactor(PutTree request, Map<String, String> errors) {
    int originCount =
        Math.max(1, (int) request.sources().stream().map(Source::originId).distinct().count());
    var requested = request.replicationFactor();
    if (requested == null) {
      return Math.min(DEFAULT_REPLICATION_FACTOR, originCount);
    }
    if (requested < 1 || requested > originCount) {
      errors.put(
          "replication_factor",
          "must be 1 to " + originCount + ", the number of origins, not " + requested);
    }
    return requested;
  }

  private static String trimSlashes(String path) {
    int from = path.startsWith("/") ? 1 : 0;
    int to = path.endsWith("/") && path.length() > from ? path.length() - 1 : path.length();
    return path.substring(from, to);
  }

  private static void checkMaintenancePolicy(PutTree request, Map<String, String> errors) {
    var maintenance = request.maintenance();
    if (maintenance == null) {
      return;
    }

    if (maintenance.mirror() == MirrorMode.EQUAL
        && request.conflicts() == ConflictPolicy.KEEP_BOTH) {
      errors.put("mirror", "cannot be equal when conflicts is keep_both");
    }
    if (maintenance.verifyEveryMillis() != MaintenancePolicy.NEVER
        && maintenance.verifyEveryMillis() < MIN_VERIFY_INTERVAL_MILLIS) {
      errors.put("verify", "must be off or at least an hour");
    }
    if (maintenance.bytesPerSecond() < 0) {
      errors.put("bandwidth_limit_mbps", "must not be negative");
    }
  }

  private static void checkOverlaps(
      List<Source> sources, boolean writes, Map<String, String> errors) {
    var locations = new HashSet<String>();
    for (int i = 0; i < sources.size(); i++) {
      var source = sources.get(i);
      if (!locations.add(source.originId() + "/" + source.path())) {
        errors.put("sources[" + i + "]", "duplicates another source on " + source.originId());
      }
    }
    if (writes) {
      checkNesting(sources, errors);
    }
  }

  /// With nested sources, writing one key would also change another.
  private static void checkNesting(List<Source> sources, Map<String, String> errors) {
    for (int i = 0; i < sources.size(); i++) {
      var inner = sources.get(i);
      for (var outer : sources) {
        if (TreeOverlapValidator.isWithin(inner, outer) && !inner.path().equals(outer.path())) {
          errors.put(
              "sources[" + i + "]", "is nested in another source of a writable or mirrored tree");
        }
      }
    }
  }
}
