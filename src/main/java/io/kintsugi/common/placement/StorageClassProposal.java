package io.kintsugi.common.placement;

import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract.DeviceKind;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Proposes storage classes for the origins that are in none: `fast` for the local disks that do
/// not seek, and `archive` for hard disks, shares and clouds. Origins that are all alike need none.
///
/// @param unmeasured the local origins that have not been read often enough to tell
@Pure
public record StorageClassProposal(List<StorageClass> classes, List<String> unmeasured) {
  /// A scan reads files in the order of their positions, which spares a hard disk most full seeks.
  private static final double MAX_FAST_MILLIS = 1;

  public enum Speed {
    FAST,
    SEEKING,
    NETWORK,
    UNMEASURED;

    public static Speed of(OriginState origin, @Nullable DeviceKind device) {
      if (origin.kind() != OriginKind.LOCAL || origin.remote()) {
        return NETWORK;
      }
      var millis = device == null ? null : device.serviceMillis();
      if (device == null || millis == null) {
        return UNMEASURED;
      }
      return device.seekBound() || millis >= MAX_FAST_MILLIS ? SEEKING : FAST;
    }
  }

  /// Takes the measurements by origin id.
  public static StorageClassProposal of(
      StorageClasses present, List<OriginState> pool, Map<String, DeviceKind> devices) {
    var fast = new ArrayList<OriginState>();
    var slow = new ArrayList<OriginState>();
    var unmeasured = new ArrayList<OriginState>();
    for (var origin : pool) {
      if (present.classOfOrigin(origin.id()).equals(StorageClass.STANDARD)
          && !origin.flags().contains(OriginState.DRAINING)) {
        switch (Speed.of(origin, devices.get(origin.id()))) {
          case FAST -> fast.add(origin);
          case SEEKING, NETWORK -> slow.add(origin);
          case UNMEASURED -> unmeasured.add(origin);
        }
      }
    }
    boolean needsDefault = present.defaultClass().equals(StorageClass.STANDARD);
    var proposed = new ArrayList<StorageClass>();
    if (!fast.isEmpty() && (!slow.isEmpty() || !needsDefault)) {
      proposed.add(toClass("fast", fast));
    }
    if (!slow.isEmpty() && (!fast.isEmpty() || !present.isEmpty())) {
      // An origin that stays outside both would be left without data.
      boolean takesDefault = needsDefault && unmeasured.isEmpty();
      proposed.add(
          toClass("archive", slow)
              .withS3Names(takesDefault ? List.of(StorageClass.STANDARD) : List.of()));
    }
    proposed.removeIf(each -> present.find(each.name()) != null);
    return new StorageClassProposal(List.copyOf(proposed), ids(unmeasured));
  }

  private static StorageClass toClass(String name, List<OriginState> origins) {
    return StorageClass.of(name, ids(origins), PoolTopology.defaultLayout(origins));
  }

  private static List<String> ids(List<OriginState> origins) {
    return origins.stream().map(OriginState::id).sorted().toList();
  }
}
