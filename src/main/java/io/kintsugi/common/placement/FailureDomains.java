package io.kintsugi.common.placement;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/// Divides origins into the sets that fail together.
///
/// Two origins are in one failure domain if they have the same [hardware][OriginHardware] or the
/// same `domain` label, directly or through other origins. A label can therefore join origins, but
/// never separate them. A failure domain is named after the first of its labels.
@Pure
public final class FailureDomains {
  /// Leads from a label to a lesser one of the same failure domain.
  private final Map<String, String> parents = new HashMap<>();

  private final Map<String, String> labelsById = new HashMap<>();

  private FailureDomains() {}

  public static FailureDomains of(Collection<OriginState> origins) {
    var domains = new FailureDomains();
    var labelsByHardware = new HashMap<String, String>();
    for (var origin : origins) {
      domains.labelsById.put(origin.id(), origin.domain());
      var hardware = origin.hardware();
      var other = hardware == null ? null : labelsByHardware.putIfAbsent(hardware, origin.domain());
      if (other != null) {
        domains.join(other, origin.domain());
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
    return findRoot(origin.domain());
  }

  /// An origin that is not in the pool is a failure domain of its own.
  public String nameOf(String originId) {
    return findRoot(labelsById.getOrDefault(originId, originId));
  }

  /// Returns whether origins with different labels share hardware.
  public boolean isShared() {
    return !parents.isEmpty();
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
