package io.kintsugi.monitoring.alert.delivery;

import static io.kintsugi.monitoring.alert.AlertFixtures.channelChange;
import static io.kintsugi.monitoring.alert.AlertFixtures.rule;
import static io.kintsugi.monitoring.alert.AlertFixtures.ruleChange;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract.ChannelSettings;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.monitoring.alert.rule.AlertBuilder;
import io.kintsugi.monitoring.alert.rule.RuleEditor;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class NotificationPlannerTest {
  private static final Instant NOW = Instant.parse("2030-01-01T12:00:00Z");
  private static final Duration REPEAT = Duration.ofHours(4);

  private AlertRule rule = rule("{'name':'Down','metric':'up','threshold':0,'title':'{origin}'}");
  private ChannelSettings channel = channel("'type':'webhook'");
  private long backlog;

  private static ChannelSettings channel(String fields) {
    return ChannelEditor.create(channelChange("{'name':'c','url':'http://host'," + fields + "}"))
        .settings();
  }

  private AlertBuilder firing(String origin) {
    return AlertBuilder.pending(origin, rule, Map.of("origin", origin), 1, NOW).fire(NOW);
  }

  private List<Notification> plan(Map<String, Instant> notified, List<AlertBuilder> alerts) {
    return new NotificationPlanner(
            Map.of("Down", rule),
            alerts.stream().map(AlertBuilder::build).toList(),
            REPEAT,
            NOW,
            () -> "key")
        .plan(channel, notified, backlog).stream()
            .map(NotificationPlanner.PlannedNotification::notification)
            .toList();
  }

  @Test
  void groupsByRuleAndListsChangedAlertsFirst() {
    var alerts = List.of(firing("a"), firing("b"));
    assertThat(plan(Map.of("a", NOW), alerts))
        .singleElement()
        .satisfies(notification ->
            assertThat(notification.alerts()).extracting(Alert::id).containsExactly("b", "a"));
    rule = rule("{'name':'Down','metric':'up','threshold':0,'groupBy':['origin']}");
    assertThat(plan(Map.of(), alerts)).hasSize(2);
  }

  @Test
  void reportsResolutionOnlyToChannelThatWasNotified() {
    var resolved = List.of(firing("a").resolve(null, NOW));
    assertThat(plan(Map.of(), resolved)).isEmpty();
    assertThat(plan(Map.of("a", NOW), resolved)).hasSize(1);
  }

  @Test
  void remindsUnlessAcknowledgedOrBacklogged() {
    var due = Map.of("a", NOW.minus(REPEAT));
    assertThat(plan(Map.of("a", NOW.minus(REPEAT).plusSeconds(1)), List.of(firing("a")))).isEmpty();
    assertThat(plan(due, List.of(firing("a")))).hasSize(1);
    assertThat(plan(due, List.of(firing("a").acknowledge("ann", NOW)))).isEmpty();
    backlog = 1;
    assertThat(plan(due, List.of(firing("a")))).isEmpty();
  }

  @Test
  void refreshesAlertmanagerEvenIfAcknowledged() {
    channel = channel("'type':'alertmanager'");
    assertThat(
            plan(Map.of("a", NOW.minusSeconds(120)), List.of(firing("a").acknowledge("ann", NOW))))
        .hasSize(1);
  }

  @Test
  void routesBySeverityAndLabels() {
    channel = channel("'type':'webhook','minSeverity':'critical'");
    assertThat(plan(Map.of(), List.of(firing("a")))).isEmpty();
    channel = channel("'type':'webhook','matchers':{'origin':'b'}");
    assertThat(plan(Map.of(), List.of(firing("a"), firing("b"))).getFirst().alerts())
        .extracting(Alert::id)
        .containsExactly("b");
  }

  @Test
  void truncatesLargeGroup() {
    var notification =
        plan(Map.of(), IntStream.range(0, 130).mapToObj(i -> firing("d" + i)).toList()).getFirst();
    assertThat(notification.alerts()).hasSize(100);
    assertThat(notification.truncatedAlerts()).isEqualTo(30);
  }

  @Test
  void remindsIfTheLastNotificationIsInTheFuture() {
    assertThat(plan(Map.of("a", NOW.plus(Duration.ofDays(3650))), List.of(firing("a")))).hasSize(1);
  }

  @Test
  void fullBacklogStillTakesSafetyRules() {
    backlog = 10_000;
    assertThat(plan(Map.of(), List.of(firing("a")))).isEmpty();
    rule = RuleEditor.create(ruleChange("{'name':'Down','metric':'up','threshold':0}"), true);
    assertThat(plan(Map.of(), List.of(firing("a")))).hasSize(1);
  }
}
