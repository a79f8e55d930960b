package io.kintsugi.common.health;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// A disk, server or bucket that holds origins with different `domain` labels.
public record SharedDevice(String device, List<String> origins, String warning) {
  public static List<SharedDevice> findAll(List<OriginState> origins) {
    var byHardware = new TreeMap<String, List<OriginState>>();
    for (var origin : origins) {
      if (origin.hardware() != null) {
        byHardware.computeIfAbsent(origin.hardware(), _ -> new ArrayList<>()).add(origin);
      }
    }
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
}
