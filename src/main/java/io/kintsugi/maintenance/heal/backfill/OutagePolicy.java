package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.CatalogOutageContract.Outage;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import io.kintsugi.core.Schedules;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Decides from observed availability and stored outages whether each origin is down, out or
/// recovered.
///
/// An origin is out once its outage has lasted `rebuild_after` and it has been continuously down
/// for the last minute. The outage ends after five minutes of continuous uptime. Both periods are
/// capped at `rebuild_after`. A flapping origin therefore neither triggers rebuilds nor counts as
/// recovered.
@Pure
final class OutagePolicy {
  /// This process must have observed the downtime itself.
  private static final Duration MAX_CONTINUOUS_DOWNTIME = Duration.ofMinutes(1);

  private static final Duration MAX_STABILIZATION_TIME = Duration.ofMinutes(5);

  private OutagePolicy() {}

  /// An uninterrupted period of uptime or downtime.
  record Availability(boolean up, Instant since) {}

  /// The new outage states.
  ///
  /// @param ongoing outages to store
  /// @param recovered origins whose stored outage should be deleted
  record Decision(Map<String, OutageState> states, List<Outage> ongoing, List<String> recovered) {
    Decision {
      states = Map.copyOf(states);
      ongoing = List.copyOf(ongoing);
      recovered = List.copyOf(recovered);
    }

    boolean differsFrom(Map<String, Outage> storedOutages) {
      return !recovered.isEmpty()
          || ongoing.stream()
              .anyMatch(outage -> !outage.equals(storedOutages.get(outage.originId())));
    }
  }

  /// Starts a new period for every origin whose availability changed, or if the clock went back.
  static Map<String, Availability> updateAvailability(
      Map<String, Availability> before, Map<String, Boolean> up, Instant now) {
    var updated = new HashMap<String, Availability>();
    up.forEach((id, isUp) -> {
      var old = before.get(id);
      updated.put(
          id,
          old != null && old.up() == isUp && !old.since().isAfter(now)
              ? old
              : new Availability(isUp, now));
    });
    return updated;
  }

  static Decision decide(
      HealPolicy policy,
      Map<String, Availability> observed,
      Map<String, Outage> storedOutages,
      Instant now) {
    var states = new TreeMap<String, OutageState>();
    var ongoing = new ArrayList<Outage>();
    var recovered = new ArrayList<String>();
    var ids = new HashSet<>(observed.keySet());
    ids.addAll(storedOutages.keySet());
    for (var id : ids.stream().sorted().toList()) {
      // An origin that was never observed counts as down from now on.
      var availability = observed.getOrDefault(id, new Availability(false, now));
      var stored = storedOutages.get(id);
      if (availability.up() && stored == null) {
        continue;
      }
      if (availability.up()
          && Schedules.isDue(availability.since(), stabilizationTime(policy), now)) {
        recovered.add(id);
        continue;
      }
      var state = classify(policy, availability, stored, now);
      states.put(id, state);
      ongoing.add(
          new Outage(
              id,
              stored == null ? now : stored.since(),
              stored != null && stored.markedLost(),
              state.isOut()));
    }
    return new Decision(states, ongoing, recovered);
  }

  /// Counts the independent failures that explain why these origins are out. All disks of a node or
  /// zone count as one, because placement limits how many shards they hold together.
  static int countFailures(Collection<String> outOrigins, List<OriginState> pool) {
    var topology = PoolTopology.of(pool);
    return (int)
        outOrigins.stream()
            .map(id -> Objects.requireNonNullElse(topology.groupOf(id), id))
            .distinct()
            .count();
  }

  /// Like [#countFailures], within the storage class of one origin. The failure of an SSD says
  /// nothing about that of a hard disk.
  static int countFailuresInClassOf(
      String originId, Collection<String> outOrigins, List<OriginState> pool) {
    var storageClass = classOf(originId, pool);
    return countFailures(
        outOrigins.stream().filter(id -> classOf(id, pool).equals(storageClass)).toList(),
        StorageClasses.originsOf(storageClass, pool));
  }

  /// An origin that is missing from the configuration counts as STANDARD.
  static String classOf(String originId, List<OriginState> pool) {
    return pool.stream()
        .filter(origin -> origin.id().equals(originId))
        .map(OriginState::storageClass)
        .findFirst()
        .orElse(StorageClass.STANDARD);
  }

  /// Returns the states that the planning node has stored.
  static Map<String, OutageState> storedStates(Collection<Outage> outages) {
    var states = new TreeMap<String, OutageState>();
    outages.forEach(outage -> {
      var outState = outage.markedLost() ? OutageState.LOST : OutageState.OUT;
      states.put(outage.originId(), outage.out() ? outState : OutageState.DOWN);
    });
    return states;
  }

  private static OutageState classify(
      HealPolicy policy, Availability availability, @Nullable Outage stored, Instant now) {
    if (availability.up()) {
      return OutageState.RETURNING;
    }
    if (stored == null) {
      return OutageState.DOWN;
    }
    if (stored.markedLost()) {
      return OutageState.LOST;
    }
    if (policy.effectiveRebuildAfterMillis() == HealPolicy.NEVER) {
      return OutageState.DOWN;
    }
    var rebuildAfter = Duration.ofMillis(policy.effectiveRebuildAfterMillis());
    boolean out =
        Schedules.isDue(stored.since(), rebuildAfter, now)
            && Schedules.isDue(availability.since(), requiredDowntime(rebuildAfter), now);
    return out ? OutageState.OUT : OutageState.DOWN;
  }

  /// Returns when an origin that stays down will be out, or null if it never will.
  ///
  /// @param availability null if this process has not observed the origin
  static @Nullable Instant rebuildTime(
      HealPolicy policy, Outage outage, @Nullable Availability availability) {
    if (policy.effectiveRebuildAfterMillis() == HealPolicy.NEVER) {
      return null;
    }
    var rebuildAfter = Duration.ofMillis(policy.effectiveRebuildAfterMillis());
    var due = outage.since().plus(rebuildAfter);
    var confirmed =
        availability == null ? due : availability.since().plus(requiredDowntime(rebuildAfter));
    return confirmed.isAfter(due) ? confirmed : due;
  }

  private static Duration requiredDowntime(Duration rebuildAfter) {
    return rebuildAfter.compareTo(MAX_CONTINUOUS_DOWNTIME) < 0
        ? rebuildAfter
        : MAX_CONTINUOUS_DOWNTIME;
  }

  private static Duration stabilizationTime(HealPolicy policy) {
    var rebuildAfter = Duration.ofMillis(policy.effectiveRebuildAfterMillis());
    boolean never = policy.effectiveRebuildAfterMillis() == HealPolicy.NEVER;
    return never || rebuildAfter.compareTo(MAX_STABILIZATION_TIME) > 0
        ? MAX_STABILIZATION_TIME
        : rebuildAfter;
  }
}
