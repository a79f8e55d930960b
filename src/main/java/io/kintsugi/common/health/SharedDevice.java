package io.kintsugi.common.health;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// A device that spans several failure domains, which placement treats as independent.
public record SharedDevice(String device, List<String> origins, String warning) {
  public static List<SharedDevice> findAll(List<OriginState> origins) {
    var byDevice = new TreeMap<String, List<OriginState>>();
    for (var origin : origins) {
      if (origin.owned() && origin.device() != null) {
        // Device numbers are unique only within a node.
        var key = origin.node() + " " + origin.device();
        byDevice.computeIfAbsent(key, _ -> new ArrayList<>()).add(origin);
      }
    }
    return byDevice.values().stream()
        .filter(members -> members.stream().map(OriginState::domain).distinct().count() > 1)
        .map(SharedDevice::of)
        .toList();
  }

  private static SharedDevice of(List<OriginState> members) {
    var device = String.valueOf(members.getFirst().device());
    var ids = members.stream().map(OriginState::id).sorted().toList();
    var finding = SafetyFinding.of("shared-device", ids, device);
    return new SharedDevice(device, ids, finding.message() + " " + finding.remedy());
  }
}
