package io.kintsugi.metadata.journal;

import static io.kintsugi.contract.catalog.FenceCode.BEHIND;
import static io.kintsugi.contract.catalog.FenceCode.CHECKING;
import static io.kintsugi.contract.catalog.FenceCode.DAMAGED;
import static io.kintsugi.contract.catalog.FenceCode.FORKED;
import static io.kintsugi.contract.catalog.FenceCode.LOST;
import static io.kintsugi.contract.catalog.FenceCode.OTHER_CLUSTER;
import static io.kintsugi.contract.catalog.FenceCode.READY;
import static io.kintsugi.contract.catalog.FenceCode.REBUILDING;
import static io.kintsugi.contract.catalog.FenceCode.UNFOUNDED;
import static io.kintsugi.contract.catalog.FenceCode.UNPROVEN;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.journal.FenceStateMachine.Action;
import io.kintsugi.metadata.journal.FenceStateMachine.Comparison;
import io.kintsugi.metadata.journal.FenceStateMachine.Event;
import io.kintsugi.metadata.journal.FenceStateMachine.State;
import io.kintsugi.metadata.journal.recovery.CatalogConsistencyResult;
import io.kintsugi.metadata.journal.recovery.JournalInventory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Test;

/// Compares every pair of state and event with the table in `journal/fence-transitions.txt`.
class FenceStateMachineTest {
  private static final JournalInventory NO_ORIGINS = new JournalInventory(List.of(), List.of());
  private static final FoundingPolicy NO_DOUBT = new FoundingPolicy(false, false, null);
  private static final FoundingPolicy OLD_DOUBT = new FoundingPolicy(false, false, "old doubt");
  private static final FoundingPolicy NEW_DOUBT = new FoundingPolicy(false, false, "new doubt");
  private static final FenceStateMachine ONLINE = new FenceStateMachine(false, NO_DOUBT);

  private final Map<String, State> states = new LinkedHashMap<>();
  private final Map<String, Event> events = new LinkedHashMap<>();

  FenceStateMachineTest() {
    addStates();
    addComparisonEvents();
    addOtherEvents();
  }

  private void addStates() {
    states.put("checking", new State.Checking());
    states.put("ready", new State.Serving());
    states.put("damaged", new State.Damaged(result(DAMAGED)));
    for (var code : FenceCode.values()) {
      states.putIfAbsent(code.label(), new State.Fenced(result(code), false));
    }
    for (var code : List.of(UNFOUNDED, BEHIND, REBUILDING, DAMAGED)) {
      states.put(code.label() + "+", new State.Fenced(result(code), true));
    }
    for (var name : List.of("checking", "lost", "rebuilding+", "damaged")) {
      states.put("o:" + name, state(name));
    }
    for (var name : List.of("checking", "rebuilding+", "damaged")) {
      states.put("verified(" + name + ")", new State.Verified(state(name)));
    }
  }

  private void addComparisonEvents() {
    events.put("started-matching", new Event.Started(compared(READY), true));
    events.put(
        "started-alone-after-rollback", new Event.Started(compared(READY, 5, BEHIND), false));
    events.put(
        "started-in-cluster-after-rollback", new Event.Started(compared(READY, 5, BEHIND), true));
    events.put(
        "started-forked-after-rollback", new Event.Started(compared(FORKED, 5, BEHIND), true));
    events.put("matching", new Event.Rechecked(compared(READY, 5, BEHIND)));
    events.put("matching-in-service", new Event.Rechecked(compared(READY, 5, READY)));
    events.put("matching-empty", new Event.Rechecked(compared(READY, 0, CHECKING)));
    events.put("matching-marked-damaged", new Event.Rechecked(compared(READY, 5, DAMAGED)));
    events.put("forked", new Event.Rechecked(compared(FORKED)));
    events.put("forked-marked-damaged", new Event.Rechecked(compared(FORKED, 5, DAMAGED)));
    events.put("lost-needs-founding", new Event.Rechecked(compared(LOST, 0, CHECKING)));
    events.put("empty-needs-founding", new Event.Rechecked(compared(READY, 0, CHECKING)));
    events.put("empty-still-needs-founding", new Event.Rechecked(compared(READY, 0, UNFOUNDED)));
    events.put("empty-in-service-needs-founding", new Event.Rechecked(compared(READY, 0, READY)));
    var behind = result(BEHIND);
    events.put("rollback-matching", new Event.RollbackRechecked(compared(READY, 5, READY), behind));
    events.put("rollback-forked", new Event.RollbackRechecked(compared(FORKED), behind));
    events.put(
        "rollback-empty-needs-founding",
        new Event.RollbackRechecked(compared(READY, 0, BEHIND), behind));
    events.put("witnesses-vouch", new Event.WitnessesRead(compared(READY)));
    events.put("witnesses-ahead", new Event.WitnessesRead(compared(BEHIND)));
    events.put(
        "witnesses-away", new Event.WitnessesRead(compared(UNPROVEN).with(result(UNPROVEN))));
    events.put("other-witnesses-away", new Event.WitnessesRead(compared(UNPROVEN)));
    events.put("founded", new Event.Founded(compared(READY, 0, UNFOUNDED).catalog(), NO_ORIGINS));
    events.put("foreign-matching", new Event.ForeignOriginsCompared(compared(READY)));
    events.put("foreign-behind", new Event.ForeignOriginsCompared(compared(BEHIND)));
    events.put("foreign-lost", new Event.ForeignOriginsCompared(compared(LOST)));
    events.put("foreign-other-cluster", new Event.ForeignOriginsCompared(compared(OTHER_CLUSTER)));
    events.put("late-matching", new Event.LateOriginsCompared(compared(READY)));
    events.put("late-forked", new Event.LateOriginsCompared(compared(FORKED)));
    events.put("writer-matching", new Event.WriterCompared(compared(READY)));
    events.put("writer-forked", new Event.WriterCompared(compared(FORKED)));
  }

  private void addOtherEvents() {
    events.put("rolled-back", new Event.RolledBack("a backup was restored"));
    events.put("damage-found", new Event.DamageFound("bad page"));
    events.put("lease-lost", new Event.LeaseLost());
    events.put("rebuilt", new Event.Rebuilt(false));
    events.put("rebuilt-from-empty", new Event.Rebuilt(true));
    for (var name :
        List.of(
            "dry-run-embedded-while-rechecking",
            "rebuild",
            "rebuild-accepting-gap",
            "rebuild-discarding",
            "rebuild-from-empty",
            "rebuild-while-rechecking",
            "rebuild-embedded-while-rechecking")) {
      var request =
          new StartRebuild(
              name.contains("dry-run"),
              name.contains("accepting-gap"),
              name.contains("from-empty"),
              name.contains("discarding") ? List.of("disk-1") : List.of());
      var remedy = new FenceRemedy(name.contains("embedded"), List.of(), null);
      events.put(name, new Event.RebuildRequested(request, name.contains("rechecking"), remedy));
    }
  }

  private State state(String name) {
    return requireNonNull(states.get(name), name);
  }

  private Event event(String name) {
    return requireNonNull(events.get(name), name);
  }

  private static CatalogConsistencyResult result(FenceCode code) {
    return CatalogConsistencyResult.of(
        code, code == UNFOUNDED ? OLD_DOUBT.findObstacle(List.of()) : "found earlier");
  }

  private static Comparison compared(FenceCode result) {
    return compared(result, 5, CHECKING);
  }

  /// @param fence the one that the catalog has
  private static Comparison compared(FenceCode result, long seq, FenceCode fence) {
    return new Comparison(
        new JournalState("cluster", seq, 1, 2, false, new FenceState(fence, "stored")),
        NO_ORIGINS,
        result == READY
            ? CatalogConsistencyResult.CONSISTENT
            : CatalogConsistencyResult.of(result, "compared"));
  }

  @Test
  void everyStateAndEventHasASample() {
    assertThat(states.values().stream().<Class<?>>map(Object::getClass).distinct())
        .containsExactlyInAnyOrder(State.class.getPermittedSubclasses());
    assertThat(events.values().stream().<Class<?>>map(Object::getClass).distinct())
        .containsExactlyInAnyOrder(Event.class.getPermittedSubclasses());
  }

  @Test
  void everyPairOfStateAndEventMatchesTheTable() throws IOException {
    var table = readTable();
    var softly = new SoftAssertions();
    for (var event : events.keySet()) {
      for (var state : states.keySet()) {
        var pair = event + " in " + state;
        var expected = requireNonNullElse(table.remove(pair), "a row in the table");
        softly
            .assertThat(describeOutcome(state, event, expected.startsWith("=")))
            .as(pair)
            .isEqualTo(expected);
      }
    }
    softly.assertThat(table).as("rows without a sample").isEmpty();
    softly.assertAll();
  }

  private String describeOutcome(String stateName, String eventName, boolean expectSame) {
    var doubt = eventName.contains("still") ? OLD_DOUBT : NEW_DOUBT;
    var machine =
        new FenceStateMachine(
            stateName.startsWith("o:") || stateName.startsWith("verified"),
            eventName.endsWith("needs-founding") ? doubt : NO_DOUBT);
    try {
      var transition = machine.apply(state(stateName), event(eventName));
      var next =
          expectSame && transition.next().equals(state(stateName)) ? "=" : name(transition.next());
      return next
          + " | "
          + transition.actions().stream()
              .map(FenceStateMachineTest::name)
              .collect(Collectors.joining(" "));
    } catch (KintsugiException refusal) {
      assertThat(refusal.code()).isEqualTo(FailureCode.CONFLICT);
      return "refused | " + refusal.detail(FailureReason.DETAIL_NAME);
    }
  }

  private static String name(State state) {
    return switch (state) {
      case State.Verified(var announced) -> "verified(" + name(announced) + ")";
      case State.Fenced(var result, var proven) -> result.code().label() + (proven ? "+" : "");
      case State.Checking _, State.Serving _, State.Damaged _ -> state.verdict().code().label();
    };
  }

  private static String name(Action action) {
    return switch (action) {
      case Action.Announce announce when announce.newClusterId() -> "AnnounceWithNewId";
      case Action.Rebuild rebuild when rebuild.inUse() -> "RebuildInUse";
      default -> action.getClass().getSimpleName();
    };
  }

  /// Returns the expected outcomes by "EVENT in STATE".
  private static Map<String, String> readTable() throws IOException {
    var table = new TreeMap<String, String>();
    var groups = new HashMap<String, List<String>>();
    List<String> eventNames = List.of();
    for (var line : readLines()) {
      if (line.endsWith(":")) {
        eventNames = List.of(line.substring(0, line.length() - 1).split(", ", -1));
      } else if (!line.contains("|")) {
        var words = List.of(line.split(" ", -1));
        groups.put(words.getFirst(), words.subList(2, words.size()));
      } else {
        var cells = line.strip().split(" *\\| *", -1);
        var stateNames = new ArrayList<String>();
        Stream.of(cells[0].split(" ", -1))
            .forEach(name -> stateNames.addAll(groups.getOrDefault(name, List.of(name))));
        for (var event : eventNames) {
          stateNames.forEach(
              state -> table.putIfAbsent(event + " in " + state, cells[1] + " | " + cells[2]));
        }
      }
    }
    return table;
  }

  private static List<String> readLines() throws IOException {
    var file = "/journal/fence-transitions.txt";
    try (var in = requireNonNull(FenceStateMachineTest.class.getResourceAsStream(file))) {
      return new String(in.readAllBytes(), UTF_8)
          .lines()
          .filter(line -> !line.isBlank() && !line.startsWith("#"))
          .toList();
    }
  }

  private String reasonAfter(String state, String event) {
    return String.valueOf(ONLINE.apply(state(state), event(event)).next().verdict().reason());
  }

  @Test
  void verdictsExplainTheirCause() {
    assertThat(reasonAfter("checking", "started-in-cluster-after-rollback")).isEqualTo("stored");
    assertThat(reasonAfter("checking", "matching-marked-damaged")).isEqualTo("stored");
    assertThat(reasonAfter("ready", "rolled-back")).isEqualTo("a backup was restored");
    assertThat(reasonAfter("ready", "damage-found")).isEqualTo("the database is damaged: bad page");
    assertThat(reasonAfter("ready", "writer-forked"))
        .startsWith("ANOTHER NODE")
        .endsWith("compared");
  }

  @Test
  void lostCatalogReceivesTheClusterIdOfTheOrigins() {
    var lost = new CatalogConsistencyResult(LOST, "it is empty", "origins");
    var event = new Event.Started(compared(LOST, 0, CHECKING).with(lost), false);
    assertThat(ONLINE.apply(new State.Checking(), event).actions())
        .contains(new Action.Announce(lost, false));
  }

  @Test
  void inconsistentStateViolatesAnInvariant() {
    var fencedAsReady = new State.Fenced(CatalogConsistencyResult.CONSISTENT, false);
    assertThatThrownBy(() -> ONLINE.apply(fencedAsReady, new Event.LeaseLost()))
        .isInstanceOf(IllegalStateException.class);
  }
}
