package io.kintsugi.e2e.monitoring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.contract.alert.Comparison;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.monitoring.alert.rule.PrometheusRules;
import io.kintsugi.monitoring.metrics.collector.HostMetric;
import io.kintsugi.monitoring.metrics.collector.HostTree;
import io.kintsugi.tool.cli.CliResult;
import io.kintsugi.upgrade.MetricsCompatibility;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Checks the metrics of a running node, and the files in `deploy/monitoring` against them.
@ExtendWith(NodeLogs.class)
class MonitoringFilesIT {
  private static final Path FILES = Path.of("deploy/monitoring").toAbsolutePath();
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final YAMLMapper YAML = new YAMLMapper();

  @TempDir private static Path temp;
  private static RunningNode node;

  @BeforeAll
  static void start() throws Exception {
    var host = new HostTree(temp.resolve("host")).withScst().withTapeLibrary().withVtl();
    var verticles = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    var config =
        JsonObject.of("hostRoot", host.root().toString(), "mtx", host.mtx(), "pollMillis", 200);
    verticles.getJsonObject("verticles").getJsonObject("metrics").put("config", config);
    var file = Files.writeString(temp.resolve("verticles.json"), verticles.encode());
    node =
        RunningNode.start(
            Files.createDirectory(temp.resolve("data")), "--verticles", file.toString());
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("photos");
      store.put("photos", "one", new byte[1000]);
      store.get("photos", "one");
    }
    node.rest()
        .put(
            "/api/v1/buckets/photos",
            "{\"quota\": {\"max_bytes\": \"1GB\", \"max_objects\": 1000}}");
    // These have gauges of their own.
    var endpoint = " --endpoint http://127.0.0.1:1/ --enabled=false --json";
    cli(("alerts channels add ops --type webhook" + endpoint).split(" ", -1));
    cli(("buckets notifications add events" + endpoint).split(" ", -1));
    node.rest().get("/api/v1/monitoring/metrics");
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(scrape())
                .contains(
                    "kintsugi_s3_sent_bytes_total",
                    "vertx_http_server_requests_total",
                    "kintsugi_objects_total",
                    "kintsugi_heal_stalled"));
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  private static String scrape() throws Exception {
    return node.rest().text("/metrics");
  }

  private static JsonNode cli(String... args) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), args);
    assertThat(result.code()).as(result.toString()).isZero();
    return result.json();
  }

  @Test
  @DisplayName("D3: the snapshot has all groups, and host metrics are exported and documented")
  @Tag("smoke")
  void reportsAllGroups() throws Exception {
    var snapshot = cli("metrics", "show", "--json");
    assertThat(snapshot.findValuesAsText("state")).hasSize(7).containsOnly("present");
    assertThat(snapshot.at("/tape/occupied_slots").asInt()).isEqualTo(2);
    assertThat(snapshot.at("/storage/total_repositories").asInt()).isEqualTo(8);
    assertThat(snapshot.at("/storage/total_disks").asInt()).isEqualTo(1);
    assertThat(snapshot.at("/api/total_requests").asInt()).isGreaterThanOrEqualTo(3);
    var names = Stream.of(HostMetric.values()).map(HostMetric::metricName).toList();
    assertThat(scrape()).contains(names.stream().map(name -> "\nkintsugi_" + name + " ").toList());
    assertThat(Files.readString(Path.of("docs/reference/metrics.md"))).contains(names);
  }

  @Test
  @DisplayName("D5: health covers the database, storage and SCST")
  @Tag("smoke")
  void reportsComponentHealth() {
    var components = cli("system", "health", "--json").path("components");
    assertThat(components.at("/database/status").asText()).isEqualTo("healthy");
    assertThat(components.at("/scst/status").asText()).isEqualTo("healthy");
    assertThat(components.at("/storage/status").asText()).isIn("healthy", "degraded");
  }

  @Test
  @DisplayName("A11: the meters of Vert.x and the S3 histograms are exported")
  @Tag("smoke")
  void exportsVertxMetersAndS3Histograms() throws Exception {
    var text = scrape();
    assertThat(text)
        .contains(
            "kintsugi_s3_request_duration_seconds_bucket{operation=\"GetObject\",status=\"2xx\",le=\"120.0\"} 1\n",
            "kintsugi_s3_request_duration_seconds_count{operation=\"PutObject\",status=\"2xx\"} 1\n",
            "vertx_http_server_requests_total{code=\"200\",server_name=\"s3\"} ",
            "vertx_http_server_requests_total{code=\"200\",server_name=\"rest\"} ",
            "vertx_pool_in_use{pool_name=\"compute\",pool_type=\"worker\"} ",
            "vertx_pool_in_use{pool_name=\"catalog-commit\",pool_type=\"sql\"} ")
        .containsPattern("vertx_eventbus_processed_total [1-9]")
        .containsPattern(
            "vertx_sql_processing_time_seconds_count.client_namespace=\"catalog\". [1-9]");
    assertThat(node.outputLines()).noneMatch(line -> line.contains("already registered"));
    // The history of a name that changes with every start would grow without limit.
    assertThat(matches("pool_name=\"([^\"]*)", text)).allMatch(name -> name.matches("[a-z.-]+"));
  }

  @Test
  @Tag("smoke")
  void metricsOfThePreviousReleaseAreKept() throws Exception {
    MetricsCompatibility.assertKept(MonitoringFilesIT::scrape);
  }

  @Test
  void promtoolObjectsOnlyToThePrescribedName() throws Exception {
    Files.writeString(temp.resolve("metrics.txt"), scrape());
    var result = new CommandRunner(temp).run("sh", "-c", "promtool check metrics < metrics.txt");
    assertThat(result.output().lines().filter(line -> !line.isBlank()))
        .singleElement()
        .asString()
        .startsWith("kintsugi_objects_total ");
  }

  @Test
  void everyRuleIsTestedAndPasses() throws Exception {
    var tests = YAML.createArrayNode();
    YAML.readTree(FILES.resolve("rules.test.yml").toFile()).required("tests").forEach(tests::add);
    for (var rule : new PrometheusRules().rules()) {
      tests.add(testOf(rule));
    }
    assertThat(tests.findValuesAsText("alertname"))
        .containsAll(YAML.readTree(FILES.resolve("rules.yml").toFile()).findValuesAsText("alert"));
    var promtool = new CommandRunner(temp);
    var command = new ArrayList<>(List.of("promtool", "test", "rules"));
    for (var test : tests) {
      command.add(writeWithOwnRules(test, "test-" + command.size()).toString());
    }
    promtool.runChecked(command.toArray(String[]::new));
    promtool.runChecked("promtool", "check", "rules", FILES.resolve("rules.yml").toString());
    promtool.runChecked(
        "promtool", "check", "config", "--syntax-only", FILES.resolve("prometheus.yml").toString());
  }

  /// Writes a test and only the rules that it names. Promtool would otherwise evaluate every rule
  /// in every test, which takes half a minute.
  private static Path writeWithOwnRules(JsonNode test, String name) throws Exception {
    var alerts = test.findValuesAsText("alertname");
    var rules =
        YAML.readTree(FILES.resolve("rules.yml").toFile()).findParents("alert").stream()
            .filter(rule -> alerts.contains(rule.path("alert").asText()))
            .toList();
    var rulesFile = temp.resolve(name + "-rules.yml").toFile();
    YAML.writeValue(rulesFile, Map.of("groups", List.of(Map.of("name", name, "rules", rules))));
    var file = temp.resolve(name + ".yml");
    YAML.writeValue(
        file.toFile(), Map.of("rule_files", List.of(rulesFile.getName()), "tests", List.of(test)));
    return file;
  }

  /// One of two nodes reports a value past the threshold from the second minute on. The alert must
  /// wait as long as the built-in one, fire with its severity, and resolve.
  private static JsonNode testOf(AlertRule rule) throws Exception {
    var labels = new StringBuilder("job=\"kintsugi\"");
    for (var name : PrometheusRules.labels(rule)) {
      labels.append(",%s=\"%s\"".formatted(name, rule.selector().labels().getOrDefault(name, "x")));
    }
    double breach = rule.threshold() + (rule.comparison() == Comparison.ABOVE ? 0.01 : -0.01);
    long wait = Math.ceilDiv(rule.forMillis(), 60_000);
    return YAML.readTree(
        String.format(
            Locale.ROOT,
            """
            interval: 1m
            input_series:
              - {series: 'kintsugi_%1$s{%2$s,instance="a"}', values: %3$f %4$fx%5$d %10$f}
              - {series: 'kintsugi_%1$s{%2$s,instance="b"}', values: %3$f %3$fx%5$d %10$f}
            alert_rule_test:
              - {alertname: %6$s, eval_time: %5$dm}
              - {alertname: %6$s, eval_time: %9$dm}
            promql_expr_test:
              - expr: ALERTS
                eval_time: %8$dm
                exp_samples:
                  - labels: 'ALERTS{%2$s,alertname="%6$s",alertstate="firing",severity="%7$s"}'
                    value: 1
            """,
            rule.selector().metric(),
            labels,
            rule.threshold(),
            breach,
            wait,
            PrometheusRules.alertName(rule),
            rule.severity().label(),
            wait + 1,
            wait + 2,
            PrometheusRules.clearingValue(rule)));
  }

  @Test
  void dashboardQueriesAreValidPromQl() throws Exception {
    var rules =
        expressions("grafana-dashboard.json").stream()
            .map(
                query -> Map.of("record", "query", "expr", query.replace("$__rate_interval", "1m")))
            .toList();
    var file = temp.resolve("queries.yml").toFile();
    YAML.writeValue(file, Map.of("groups", List.of(Map.of("name", "dashboard", "rules", rules))));
    new CommandRunner(temp)
        .runChecked("promtool", "check", "rules", "--lint=none", file.toString());
  }

  @Test
  @Tag("smoke")
  void rulesAndDashboardUseExistingMetricsAndLabels() throws Exception {
    var expressions = new ArrayList<>(expressions("rules.yml"));
    expressions.addAll(expressions("grafana-dashboard.json"));
    assertThat(expressions).hasSizeGreaterThan(30);
    // An embedded database has no replication; DatabaseReplicationIT covers these.
    expressions.removeIf(Pattern.compile("kintsugi_database_(commits|standbys)").asPredicate());
    // This node has no forecast, sweep, rebuild, certificate, cluster or LDAP directory.
    expressions.removeIf(
        Pattern.compile("full_in|abandoned|rebuild_age|certificate_|machine_loss|ldap_")
            .asPredicate());
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var samples = scrape().lines().toList();
          expressions.stream()
              .flatMap(expression -> Stream.of(expression.split("\\bunless\\b", -1)))
              .forEach(operand -> assertExported(operand, samples));
        });
  }

  private static void assertExported(String expression, List<String> samples) {
    var labels = new ArrayList<>(matches("(\\w+)(?:=|=~|!=)\"", expression));
    matches("by \\(([^)]*)\\)", expression)
        .forEach(list -> labels.addAll(List.of(list.split(", ", -1))));
    // Prometheus adds these.
    labels.removeAll(List.of("job", "instance", "alertname", "alertstate"));
    for (var metric : matches("\\b((?:kintsugi|jvm|vertx)_\\w+)", expression)) {
      assertThat(samples)
          .filteredOn(sample -> sample.startsWith(metric + " ") || sample.startsWith(metric + "{"))
          .as("%s with labels %s", metric, labels)
          .anyMatch(sample -> matches("(\\w+)=\"", sample).containsAll(labels));
    }
  }

  private static List<String> matches(String pattern, String text) {
    return Pattern.compile(pattern).matcher(text).results().map(match -> match.group(1)).toList();
  }

  private static List<String> expressions(String file) throws Exception {
    return YAML.readTree(FILES.resolve(file).toFile()).findValuesAsText("expr");
  }
}
