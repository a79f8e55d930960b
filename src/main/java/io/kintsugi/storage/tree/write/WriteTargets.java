package io.kintsugi.storage.tree.write;

import io.kintsugi.common.placement.FailureDomains;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Selects the sources that a file is written to. A stalled origin is used only if too few others
/// remain.
///
/// @param required sources that have the key and must be overwritten to avoid stale replicas
/// @param spare further candidates, one per origin, ordered by priority and then health, except
///   that those that would fail together with an earlier target come last
/// @param rejected the reason why each unusable origin was excluded, by origin id
/// @param full the origins that were excluded only for lack of space
@Pure
record WriteTargets(
    List<Source> required, List<Source> spare, Map<String, String> rejected, Set<String> full) {
  WriteTargets {
    required = List.copyOf(required);
    spare = List.copyOf(spare);
  }

  /// @param states returns null for an origin that is not registered with the `files` role
  static WriteTargets select(
      Tree tree,
      Function<String, @Nullable OriginState> states,
      Set<Source> sourcesWithKey,
      Map<String, String> unreachable,
      long sizeBytes) {
    var sorted = new ArrayList<>(tree.sources());
    sorted.sort(
        Comparator.comparingInt(Source::priority)
            .thenComparingInt(source -> healthRank(states.apply(source.originId()))));
    var required = new ArrayList<Source>();
    var spare = new ArrayList<Source>();
    var rejected = new LinkedHashMap<String, String>();
    var full = new HashSet<String>();
    var used = new HashSet<String>();
    sourcesWithKey.forEach(source -> used.add(source.originId()));
    var responsive =
        sorted.stream()
            .map(Source::originId)
            .filter(id -> isResponsive(states.apply(id), unreachable.get(id), sizeBytes))
            .collect(Collectors.toSet());
    for (var source : sorted) {
      var id = source.originId();
      var reason = rejectionReason(states.apply(id), unreachable.get(id), sizeBytes);
      if (reason != null && rejectionReason(states.apply(id), unreachable.get(id), 0) == null) {
        full.add(id);
      }
      if (reason == null
          && !responsive.contains(id)
          && responsive.size() >= tree.replicationFactor()) {
        reason = "origin is " + OriginState.STALLED;
      }
      if (reason != null) {
        rejected.putIfAbsent(id, reason);
      } else if (sourcesWithKey.contains(source)) {
        required.add(source);
      } else if (used.add(id)) {
        spare.add(source);
      }
    }
    var domains =
        FailureDomains.of(
            sorted.stream()
                .flatMap(source -> Stream.ofNullable(states.apply(source.originId())))
                .toList());
    return new WriteTargets(required, spread(spare, required, domains), rejected, full);
  }

  private static List<Source> spread(
      List<Source> spare, List<Source> required, FailureDomains domains) {
    var used = new HashSet<String>();
    required.forEach(source -> used.add(domains.nameOf(source.originId())));
    var ordered = new ArrayList<Source>();
    var dependent = new ArrayList<Source>();
    for (var source : spare) {
      (used.add(domains.nameOf(source.originId())) ? ordered : dependent).add(source);
    }
    ordered.addAll(dependent);
    return ordered;
  }

  FailureCode rejectionCode(String originId) {
    return full.contains(originId) ? FailureCode.STORAGE_ERROR : FailureCode.UNAVAILABLE;
  }

  /// Returns whether the origin can take the file and has not stalled.
  static boolean isResponsive(
      @Nullable OriginState state, @Nullable String unreachableReason, long sizeBytes) {
    return state != null
        && !state.stalled()
        && rejectionReason(state, unreachableReason, sizeBytes) == null;
  }

  private static int healthRank(@Nullable OriginState state) {
    return state != null && state.health() == HealthStatus.HEALTHY ? 0 : 1;
  }

  private static @Nullable String rejectionReason(
      @Nullable OriginState state, @Nullable String unreachableReason, long sizeBytes) {
    if (state == null) {
      return "origin is not registered with role files";
    }
    if (unreachableReason != null) {
      return unreachableReason;
    }
    if (state.health() == HealthStatus.UNHEALTHY) {
      return state.reason() == null ? "origin is unhealthy" : state.reason();
    }
    for (var flag :
        List.of(OriginState.READ_ONLY, OriginState.FULL, OriginState.DRAINING, OriginState.HUNG)) {
      if (state.flags().contains(flag)) {
        return "origin is " + flag;
      }
    }
    // A backend that does not report its capacity is assumed to have space.
    return state.totalBytes() > 0 && state.freeBytes() < sizeBytes
        ? "origin has only " + state.freeBytes() + " bytes free"
        : null;
  }
}
