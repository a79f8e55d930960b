package io.kintsugi.common.health;

import io.kintsugi.common.placement.FailureDomains;
import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/// A disk, server or bucket that holds origins with different `domain` labels.
public record SharedDevice(String device, List<String> origins, String warning) {
  public static List<SharedDevice> findAll(List<OriginState> origins) {
    var sharing = FailureDomains.of(origins, OriginState::id);
    var byHardware = new TreeMap<String, List<OriginState>>();
    origins.stream()
        .filter(origin -> origin.hardware() != null)
        .collect(Collectors.groupingBy(sharing::nameOf))
        .values()
        .forEach(members -> byHardware.put(nameOf(members), members));
    var consequence =
        PoolTopology.of(origins).isSinglePointOfFailure()
            ? "which is a single point of failure"
            : "and count as one failure domain";
    var shared = new ArrayList<SharedDevice>();
    byHardware.forEach((hardware, members) -> {
      if (members.stream().map(OriginState::domain).distinct().count() > 1) {
        var ids = members.stream().map(OriginState::id).sorted().toList();
        var warning =
            "The origins %s share the %s, %s."
                .formatted(String.join(", ", ids), hardware, consequence);
        shared.add(new SharedDevice(hardware, ids, warning));
      }
    });
    return shared;
  }

  /// Names a part that all have, or else the volumes and disks that overlap.
  private static String nameOf(List<OriginState> members) {
    var parts = members.stream().map(each -> OriginHardware.knownPartsOf(each.hardware())).toList();
    return parts.getFirst().stream()
        .filter(part -> parts.stream().allMatch(other -> other.contains(part)))
        .findFirst()
        .orElseGet(
            () -> "group of " + OriginHardware.join(parts.stream().map(List::getFirst).sorted()));
  }
}
