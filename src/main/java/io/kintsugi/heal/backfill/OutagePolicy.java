package io.kintsugi.heal.backfill;

import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.catalog.CatalogOutageContract.Absence;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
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
  private static final Duration UNBROKEN_MAX = Duration.ofMinutes(1);

  private static final Duration SETTLING_MAX = Duration.ofMinutes(5);

  private OutagePolicy() {}

  /// Outage state: AWAY is down, ABSENT is out, LOST was marked by an operator, and RETURNING is up
  /// but not yet stable.
  enum State {
    AWAY,
    ABSENT,
    LOST,
    RETURNING;

    boolean isAbsent() {
      return this == ABSENT || this == LOST;
    }
  }

  /// An uninterrupted period of uptime or downtime.
  record Stretch(boolean here, Instant since) {}

  /// The new outage states.
  ///
  /// @param ongoing outages to store
  /// @param recovered origins whose stored outage should be deleted
  record Decision(Map<String, State> states, List<Absence> away, List<String> back) {
    Decision {
      states = Map.copyOf(states);
      away = List.copyOf(away);
      back = List.copyOf(back);
    }

    boolean isNews(Map<String, Absence> noted) {
      return !back.isEmpty()
          || away.stream().anyMatch(absence -> !absence.equals(noted.get(absence.originId())));
    }
  }

  /// Starts a new period for every origin whose availability changed.
  static Map<String, Stretch> stretches(
      Map<String, Stretch> before, Map<String, Boolean> here, Instant now) {
    var stretches = new HashMap<String, Stretch>();
    here.forEach((id, isHere) -> {
      var old = before.get(id);
      stretches.put(id, old != null && old.here() == isHere ? old : new Stretch(isHere, now));
    });
    return stretches;
  }

  static Decision decide(
      HealPolicy policy, Map<String, Stretch> seen, Map<String, Absence> noted, Instant now) {
    var states = new TreeMap<String, State>();
    var away = new ArrayList<Absence>();
    var back = new ArrayList<String>();
    var ids = new HashSet<>(seen.keySet());
    ids.addAll(noted.keySet());
    for (var id : ids.stream().sorted().toList()) {
      // An origin that was never observed counts as down from now on.
      var stretch = seen.getOrDefault(id, new Stretch(false, now));
      var known = noted.get(id);
      if (stretch.here() && known == null) {
        continue;
      }
      if (stretch.here() && isOver(stretch.since(), settling(policy), now)) {
        back.add(id);
        continue;
      }
      var state = state(policy, stretch, known, now);
      states.put(id, state);
      away.add(
          new Absence(
              id,
              known == null ? now : known.since(),
              known != null && known.declared(),
              state.isAbsent()));
    }
    return new Decision(states, away, back);
  }

  private static State state(
      HealPolicy policy, Stretch stretch, @Nullable Absence known, Instant now) {
    if (stretch.here()) {
      return State.RETURNING;
    }
    if (known == null) {
      return State.AWAY;
    }
    if (known.declared()) {
      return State.LOST;
    }
    if (policy.rebuildAfter() == HealPolicy.NEVER) {
      return State.AWAY;
    }
    var after = Duration.ofMillis(policy.rebuildAfter());
    var unbroken = after.compareTo(UNBROKEN_MAX) < 0 ? after : UNBROKEN_MAX;
    boolean absent = isOver(known.since(), after, now) && isOver(stretch.since(), unbroken, now);
    return absent ? State.ABSENT : State.AWAY;
  }

  private static Duration settling(HealPolicy policy) {
    var after = Duration.ofMillis(policy.rebuildAfter());
    boolean never = policy.rebuildAfter() == HealPolicy.NEVER;
    return never || after.compareTo(SETTLING_MAX) > 0 ? SETTLING_MAX : after;
  }

  private static boolean isOver(Instant since, Duration time, Instant now) {
    return !now.isBefore(since.plus(time));
  }
}
