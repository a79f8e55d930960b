package io.kintsugi.common.placement;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/// Divides origins into the sets that fail together.
///
/// Two origins are in one failure domain if they share [hardware][OriginHardware] or have the same
/// `domain` label, directly or through other origins. A label can therefore join origins, but never
/// separate them. A failure domain is named after the first of its labels.
@Pure
public final class FailureDomains {
  /// Leads from a label to a lesser one of the same failure domain.
  private final Map<String, String> parents = new HashMap<>();

  private final Map<String, String> labelsById = new HashMap<>();

  private final Function<OriginState, String> labelOf;

  private FailureDomains(Collection<OriginState> origins, Function<OriginState, String> labelOf) {
    this.labelOf = labelOf;
    var labelsByPart = new HashMap<String, String>();
    for (var origin : origins) {
      var label = labelOf.apply(origin);
      labelsById.put(origin.id(), label);
      for (var part : OriginHardware.knownPartsOf(origin.hardware())) {
        var other = labelsByPart.putIfAbsent(part, label);
        if (other != null) {
          join(other, label);
        }
      }
    }
  }

  public static FailureDomains of(Collection<OriginState> origins) {
    return of(origins, OriginState::domain);
  }

  /// Uses other labels than the operator's.
  public static FailureDomains of(
      Collection<OriginState> origins, Function<OriginState, String> labelOf) {
    return new FailureDomains(origins, labelOf);
  }

  /// Also joins the origins that may share a disk. Reports use these, so that they promise no more
  /// than is known.
  public static FailureDomains assumingWorst(Collection<OriginState> origins) {
    var domains = of(origins);
    for (var origin : origins) {
      if (OriginHardware.hasUnknownDisks(origin.hardware())) {
        origins.stream()
            .filter(other -> OriginHardware.mayShareDisks(origin.hardware(), other.hardware()))
            .forEach(other -> domains.join(origin.domain(), other.domain()));
      }
    }
    return domains;
  }

  private void join(String label, String other) {
    var first = findRoot(label);
    var second = findRoot(other);
    int order = first.compareTo(second);
    if (order != 0) {
      parents.put(order < 0 ? second : first, order < 0 ? first : second);
    }
  }

  private String findRoot(String label) {
    var parent = parents.get(label);
    return parent == null ? label : findRoot(parent);
  }

  public String nameOf(OriginState origin) {
    return findRoot(labelOf.apply(origin));
  }

  /// An origin that is not in the pool is a failure domain of its own.
  public String nameOf(String originId) {
    return findRoot(labelsById.getOrDefault(originId, originId));
  }

  /// Returns whether origins with different labels share hardware.
  public boolean isShared() {
    return !parents.isEmpty();
  }

  /// Returns the ids of the origins whose unknown disks may be those of another failure domain.
  public List<String> findUncertain(Collection<OriginState> origins) {
    return origins.stream()
        .filter(origin -> OriginHardware.hasUnknownDisks(origin.hardware()))
        .filter(origin ->
            origins.stream()
                .anyMatch(other ->
                    !nameOf(other).equals(nameOf(origin))
                        && OriginHardware.mayShareDisks(origin.hardware(), other.hardware())))
        .map(OriginState::id)
        .sorted()
        .toList();
  }

  public int countDistinct(Collection<String> originIds) {
    return (int) originIds.stream().map(this::nameOf).distinct().count();
  }

  /// Returns how many of the `holders` fail together with the origin.
  public int countInDomainOf(String originId, Collection<String> holders) {
    var name = nameOf(originId);
    return (int) holders.stream().filter(id -> name.equals(nameOf(id))).count();
  }

  /// Returns whether some holders fail together although the candidates offer more failure domains.
  public boolean canSpreadWider(Collection<String> holders, Collection<String> candidates) {
    int used = countDistinct(holders);
    return used < holders.stream().distinct().count() && used < countDistinct(candidates);
  }
}
