package io.kintsugi.federation.write;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Selects the sources that a file is written to.
///
/// @param required sources that have the key and must be overwritten to avoid stale replicas
/// @param spare further candidates, one per origin, ordered by priority and then health
/// @param rejected the reason why each unusable origin was excluded, by origin id
@Pure
record WriteTargets(List<Source> must, List<Source> spare, Map<String, String> refused) {
  WriteTargets {
    must = List.copyOf(must);
    spare = List.copyOf(spare);
  }

  /// @param states returns null for an origin that is not registered with the `files` role
  static WriteTargets of(
      Tree tree,
      Function<String, @Nullable OriginState> states,
      Set<Source> having,
      Map<String, String> silent,
      long sizeBytes) {
    var order = new ArrayList<>(tree.sources());
    order.sort(
        Comparator.comparingInt(Source::priority)
            .thenComparingInt(source -> illness(states.apply(source.originId()))));
    var must = new ArrayList<Source>();
    var spare = new ArrayList<Source>();
    var refused = new LinkedHashMap<String, String>();
    var used = new HashSet<String>();
    having.forEach(source -> used.add(source.originId()));
    for (var source : order) {
      var id = source.originId();
      var why = refusal(states.apply(id), silent.get(id), sizeBytes);
      if (why != null) {
        refused.putIfAbsent(id, why);
      } else if (having.contains(source)) {
        must.add(source);
      } else if (used.add(id)) {
        spare.add(source);
      }
    }
    return new WriteTargets(must, spare, refused);
  }

  private static int illness(@Nullable OriginState state) {
    return state != null && state.health().equals("healthy") ? 0 : 1;
  }

  private static @Nullable String refusal(
      @Nullable OriginState state, @Nullable String silent, long sizeBytes) {
    if (state == null) {
      return "origin is not registered with role files";
    }
    if (silent != null) {
      return silent;
    }
    if (state.health().equals("unhealthy")) {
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
