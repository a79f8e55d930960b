package io.kintsugi.federation.registry;

import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.federation.lookup.FileContentVersion;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/// Validates a tree definition, normalizes its paths and applies defaults.
@Pure
public final class TreeDefinitionValidator {
  private static final int SOURCES_MAX = 16;
  private static final int COPIES_USUAL = 2;
  private static final int PATH_CHARS_MAX = 1024;
  private static final long VERIFY_MIN_MILLIS = 3_600_000;
  private static final Set<String> CONFLICTS =
      Set.of(FileContentVersion.PRIORITY, FileContentVersion.NEWEST, FileContentVersion.KEEP_BOTH);

  private static final Set<String> MIRRORS = Set.of(Care.OFF, Care.HEAL, Care.EQUAL);

  private TreeDefinitionValidator() {}

  /// Throws VALIDATION_ERROR with one detail per invalid field.
  public static PutTree normal(PutTree request, Predicate<String> isKnown) {
    var wrong = new LinkedHashMap<String, String>();
    if (!CONFLICTS.contains(request.conflicts())) {
      wrong.put("conflicts", "must be priority, newest or keep_both, not " + request.conflicts());
    }
    if (request.sources().isEmpty() || request.sources().size() > SOURCES_MAX) {
      wrong.put("sources", "must be 1 to " + SOURCES_MAX + ", not " + request.sources().size());
    }
    var sources = new ArrayList<Source>();
    for (int i = 0; i < request.sources().size(); i++) {
      var source = request.sources().get(i);
      var path = trimmed(source.path());
      if (!isKnown.test(source.originId())) {
        wrong.put(
            "sources[" + i + "].origin",
            "must name an origin with role files, not " + source.originId());
      }
      if (!path.isEmpty() && (path.length() > PATH_CHARS_MAX || !TreePathMapper.isPossible(path))) {
        wrong.put("sources[" + i + "].path", "is not a valid relative path: " + source.path());
      }
      if (path.toLowerCase(Locale.ROOT).startsWith(".kintsugi")) {
        wrong.put("sources[" + i + "].path", "is reserved for internal use: " + path);
      }
      sources.add(new Source(source.originId(), path, source.priority()));
    }
    boolean equal = request.care() != null && request.care().mirror().equals(Care.EQUAL);
    overlaps(sources, request.writes() || equal, wrong);
    care(request, wrong);
    int copies = copies(request, wrong);
    if (!wrong.isEmpty()) {
      var said = new ArrayList<String>();
      wrong.forEach((field, what) -> said.add(field + " " + what));
      throw new KintsugiException(FailureCode.VALIDATION_ERROR, String.join("; ", said), wrong);
    }
    return new PutTree(
        request.name(),
        sources,
        request.conflicts(),
        request.ifVersion(),
        request.writes(),
        copies,
        request.care());
  }

  private static int copies(PutTree request, Map<String, String> wrong) {
    int most =
        Math.max(1, (int) request.sources().stream().map(Source::originId).distinct().count());
    var wished = request.replicationFactor();
    if (wished == null) {
      return Math.min(COPIES_USUAL, most);
    }
    if (wished < 1 || wished > most) {
      wrong.put(
          "replication_factor", "must be 1 to " + most + ", the number of origins, not " + wished);
    }
    return wished;
  }

  private static String trimmed(String path) {
    int from = path.startsWith("/") ? 1 : 0;
    int to = path.endsWith("/") && path.length() > from ? path.length() - 1 : path.length();
    return path.substring(from, to);
  }

  private static void care(PutTree request, Map<String, String> wrong) {
    var care = request.care();
    if (care == null) {
      return;
    }
    if (!MIRRORS.contains(care.mirror())) {
      wrong.put("mirror", "must be off, heal or equal, not " + care.mirror());
    }
    if (care.mirror().equals(Care.EQUAL)
        && request.conflicts().equals(FileContentVersion.KEEP_BOTH)) {
      wrong.put("mirror", "cannot be equal when conflicts is keep_both");
    }
    if (care.verifyEveryMillis() != Care.NEVER && care.verifyEveryMillis() < VERIFY_MIN_MILLIS) {
      wrong.put("verify", "must be off or at least an hour");
    }
    if (care.bytesPerSecond() < 0) {
      wrong.put("bandwidth_limit_mbps", "must not be negative");
    }
  }

  private static void overlaps(List<Source> sources, boolean writes, Map<String, String> wrong) {
    var places = new HashSet<String>();
    for (int i = 0; i < sources.size(); i++) {
      var source = sources.get(i);
      if (!places.add(source.originId() + "/" + source.path())) {
        wrong.put("sources[" + i + "]", "duplicates another source on " + source.originId());
      }
    }
    if (writes) {
      nested(sources, wrong);
    }
  }

  /// With nested sources, writing one key would also change another.
  private static void nested(List<Source> sources, Map<String, String> wrong) {
    for (int i = 0; i < sources.size(); i++) {
      var inner = sources.get(i);
      for (var outer : sources) {
        if (TreeOverlapValidator.isWithin(inner, outer) && !inner.path().equals(outer.path())) {
          wrong.put("sources[" + i + "]", "is nested in another source of a writable or mirrored tree");
        }
      }
    }
  }
}
