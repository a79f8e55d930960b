package io.kintsugi.tool.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTimeout;

import com.sun.net.httpserver.HttpServer;
import io.kintsugi.common.config.NodeCommands;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.tool.cli.command.maintenance.PolicyCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.ProgressBar;
import io.kintsugi.tool.cli.output.TextTable;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/// Tests the CLI's help, error messages and exit codes (F8).
class KintsugiCliTest {
  private static final Response NO_RESPONSE = new Response(0, "");

  private record Response(int status, String body) {}

  private static CliResult run(String... args) {
    return CliResult.run(Map.of(), args);
  }

  @Test
  void printsHelpWithoutArguments() {
    var result = run();
    assertThat(result.code()).isZero();
    assertThat(result.out()).isEqualTo(run("--help").out()).contains("3 data lost");
  }

  @Test
  void helpFitsOneScreen() {
    assertThat(run("--help").out().lines())
        .hasSizeLessThanOrEqualTo(30)
        .allMatch(line -> line.length() <= 80);
  }

  @Test
  void helpNamesEachCommandInExactlyOneGroup() {
    var listed = new ArrayList<String>();
    for (var line : run("--help").out().lines().filter(line -> line.startsWith(" ")).toList()) {
      // A line is either "command  description" or "Group:  command, command".
      var words = List.of(line.strip().split(",? +", -1));
      listed.addAll(
          words.getFirst().endsWith(":") ? words.subList(1, words.size()) : words.subList(0, 1));
    }

    assertThat(listed).containsExactlyInAnyOrderElementsOf(topLevelCommands());
  }

  private static List<String> topLevelCommands() {
    var names = new ArrayList<>(KintsugiCli.allCommands().getSubcommands().keySet());
    NodeCommands.descriptions().keySet().forEach(name -> names.add(name.split(" ", -1)[0]));
    return names;
  }

  @Test
  void guidesAndAlertsNameOnlyExistingCommands() throws Exception {
    var mention = Pattern.compile("(?m)(?:`|^ *(?:\\$ )?)(?:sudo |bin/)?kintsugi ([a-z][a-z-]*)");
    var commands = topLevelCommands();
    for (var directory : List.of("README.md", "docs", "src/main/resources/io/kintsugi")) {
      try (var files = Files.walk(Path.of(directory))) {
        for (var file :
            files.filter(path -> path.toString().matches(".*\\.(md|toml|js)")).toList()) {
          assertThat(mention.matcher(Files.readString(file)).results().map(match -> match.group(1)))
              .as("%s", file)
              .isSubsetOf(commands);
        }
      }
    }
  }

  @Test
  void referenceListsEveryCommandAndOption() throws Exception {
    var reference = Files.readAllLines(Path.of("docs/reference/cli.md"));
    var root = KintsugiCli.allCommands();
    root.getSubcommands().forEach((name, command) -> assertDocumented(reference, name, command));
  }

  private static void assertDocumented(List<String> reference, String name, CommandLine command) {
    var expected = new ArrayList<>(List.of("| `", "`" + name));
    for (var option : command.getCommandSpec().options()) {
      if (!option.inherited() && !option.usageHelp() && !option.versionHelp()) {
        expected.add(option.longestName());
      }
    }
    assertThat(reference)
        .as("row with %s", expected)
        .anyMatch(row -> expected.stream().allMatch(row::contains));
    command
        .getSubcommands()
        .forEach(
            (child, subcommand) -> assertDocumented(reference, name + " " + child, subcommand));
  }

  @ParameterizedTest
  @ValueSource(ints = {200, 500})
  void serverCannotControlTheTerminal(int status) throws Exception {
    var response = "{\"message\":\"é\\u001b]0;x\\u0007\\r\\u009b\"}";
    try (var server = RecordingServer.http(status, response)) {
      var result = run("--url", server.url(), "--json", "buckets", "list");
      assertThat(result.out() + result.err())
          .contains("é\\u001B]0;x\\u0007", "\\u009B")
          .doesNotContain("\u001b", "\r", "\u009b");
    }
  }

  @Test
  void refusedCallIsRepeatedOnlyForTheAcceptedRisk() throws Exception {
    var refusal =
        """
        {"code":"CONFLICT","message":"3 objects would be lost.","details":{"risk":"data-loss"}}\
        """;
    try (var server = RecordingServer.http(409, refusal)) {
      var url = server.url();
      var refused = run("--url", url, "origins", "replace", "a", "--accept-risk", "purge");
      assertThat(refused.err()).contains("3 objects would be lost", "add --accept-risk data-loss");
      assertThat(server.requests).hasSize(1);

      run("--url", url, "--accept-risk", "data-loss,purge", "origins", "replace", "a");
      run("--url", url, "origins", "replace", "a", "--accept-risk", "data-loss");
      assertThat(server.requests).hasSize(5);

      assertThat(run("--url", url, "origins", "replace", "a", "--accept-risk", "all").err())
          .contains("'all' is not one of [data-loss, ");
      assertThat(server.requests).hasSize(5);
    }
  }

  @Test
  void printsVersion() {
    assertThat(run("--version").out()).isEqualTo("kintsugi " + BuildVersion.TEXT + "\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"nonsense", "scan start --no-such", "heal request only-one", "status x"})
  void syntaxErrorExitsWithTwo(String args) {
    var result = run(args.split(" ", -1));
    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err()).isNotBlank();
  }

  @Test
  void invalidValueExitsWithTwo() {
    assertThat(run("--url", "nonsense", "status").code()).isEqualTo(2);
    assertThat(run("buckets", "set", "b", "--layout", "six").code()).isEqualTo(2);
    assertThat(run("trees", "add", "b", "nas:a:first").code()).isEqualTo(2);
    assertThat(run("demo", "/no/such/directory").code()).isEqualTo(2);
    assertThat(run("mount", "b", "/tmp", "--refresh", "soon").code()).isEqualTo(2);
    assertThat(run("unmount", "/no/such/directory").code()).isEqualTo(2);
  }

  @Test
  @DisplayName("B9: credentials are rejected as command-line arguments")
  void rejectsCredentialsInArguments() {
    var result = run("origins", "add", "nas", "smb", "host=nas", "credentials.password=x");
    assertThat(result.code()).isEqualTo(2);
    assertThat(result.err()).contains("--credential-file");
  }

  @Test
  void reportsUnreachableNode() throws Exception {
    // Reserve the port without listening on it.
    try (var unreachable = new Socket()) {
      unreachable.bind(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0));
      int port = unreachable.getLocalPort();
      var result = run("status", "--url", "http://127.0.0.1:" + port);
      assertThat(result.code()).isEqualTo(1);
      assertThat(result.err()).contains("cannot connect to http://127.0.0.1:" + port);
    }
  }

  @Test
  void mountRequiresEmptyDirectoryAndNode(@TempDir Path directory) throws Exception {
    var missing = run("mount", "b", directory.resolve("none").toString());
    assertThat(missing.code()).isEqualTo(2);
    assertThat(missing.err()).contains("does not exist", "create it first");
    Files.createFile(directory.resolve("file"));
    assertThat(run("mount", "b", directory.resolve("file").toString()).err())
        .contains("is not a directory");
    assertThat(run("mount", "b", directory.toString()).err()).contains("is not empty");
    var empty = Files.createDirectory(directory.resolve("empty")).toString();
    var unreachable = run("mount", "b", empty, "--url", "http://127.0.0.1:1");
    assertThat(unreachable.code()).isEqualTo(1);
    assertThat(unreachable.err()).contains("cannot connect to http://127.0.0.1:1");
    assertThat(run("unmount", empty).err()).contains("no bucket is mounted at " + empty);
  }

  /// Runs a command against a stub server that returns `data` for every request.
  private static CliResult runWithData(String data, String... args) throws Exception {
    return runWithResponse(200, "{\"success\":true,\"data\":" + data + "}", args);
  }

  private static CliResult runWithResponse(int status, String text, String... args)
      throws Exception {
    return runWithResponses(List.of(new Response(status, text)), args);
  }

  /// Returns the responses in order and then repeats the last one.
  private static CliResult runWithResponses(List<Response> responses, String... args)
      throws Exception {
    var node = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
    var requests = new AtomicInteger();
    node.createContext(
        "/",
        exchange -> {
          var next = responses.get(Math.min(requests.getAndIncrement(), responses.size() - 1));
          if (next.equals(NO_RESPONSE)) {
            return;
          }
          try (exchange) {
            var response = next.body().getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(next.status(), response.length);
            exchange.getResponseBody().write(response);
          }
        });
    node.start();
    try {
      var all = new ArrayList<>(List.of(args));
      all.addAll(List.of("--url", "http://127.0.0.1:" + node.getAddress().getPort()));
      return run(all.toArray(String[]::new));
    } finally {
      node.stop(0);
    }
  }

  @Test
  void unhealthyNodeIsReportedAndFails() throws Exception {
    var report =
        "{\"status\":\"unhealthy\",\"components\":{\"database\":{\"status\":\"unhealthy\"}}}";
    var result = runWithResponse(503, report, "system", "health");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.out()).containsPattern("database +unhealthy");
  }

  @Test
  void originListExplainsWhyHealthyOriginIsNotWritable() throws Exception {
    var origins =
        """
        {"origins": [{"id": "a", "health": "healthy", "writable": false, "flags": ["draining"]}]}
        """;
    assertThat(runWithData(origins, "origins").out())
        .containsPattern("false +- +unknown +draining");
  }

  @Test
  void printsServerHint() throws Exception {
    var error =
        """
        {"code": "CONFLICT", "message": "origin a is in use", "details": {"hint": "drain it first"}}\
        """;
    var result = runWithResponse(409, error, "origins", "remove", "a");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.err()).contains("origin a is in use (CONFLICT)", "drain it first");
  }

  private static final String INCOMPLETE =
      """
      {"scan_id": "scan-9", "status": "Completed", "complete": false, "warning": "12 shards unknown",
       "progress": {"completion_percentage": 100}, "issues": []}\
      """;

  @Test
  void incompleteScanFails() throws Exception {
    var watched = runWithData(INCOMPLETE, "scan", "status", "scan-9", "--watch");
    assertThat(watched.code()).isEqualTo(1);
    assertThat(watched.out()).contains("INCOMPLETE: 12 shards unknown");
    assertThat(runWithData(INCOMPLETE, "scan", "status", "scan-9").out())
        .contains("INCOMPLETE: 12 shards unknown");
    assertThat(runWithData("{\"scans\":[" + INCOMPLETE + "]}", "scan", "list").out())
        .contains("Completed, incomplete");
  }

  @Test
  void completeScanSucceeds() throws Exception {
    var complete = INCOMPLETE.replace("false", "true").replace("\"12 shards unknown\"", "null");
    var watched = runWithData(complete, "scan", "status", "scan-9", "--watch");
    assertThat(watched.code()).isZero();
    assertThat(watched.out()).contains("scan-9 Completed").doesNotContain("INCOMPLETE");
  }

  @Test
  void unrecoverableHealExitsWithThree() throws Exception {
    var heal = "{\"heal_request_id\":\"heal-1\",\"status\":\"Unrecoverable\"}";
    assertThat(runWithData(heal, "heal", "status", "heal-1", "--watch").code()).isEqualTo(3);
    assertThat(runWithData(heal, "heal", "status", "heal-1").code()).isEqualTo(3);
    assertThat(runWithData(heal, "tasks", "cancel", "heal-1").out())
        .startsWith("heal-1 Unrecoverable");
  }

  @Test
  void healListShowsEachAutomaticHealOnce() throws Exception {
    var heals =
        """
        {"heals": [{"heal_request_id": "heal-1"}],
         "active": [{"task_id": 6, "cause": "request"}, {"task_id": 7, "cause": "scan"}],
         "automatic": [{"task_id": 8, "cause": "read"}, {"task_id": 7, "cause": "scan"}]}
        """;
    assertThat(runWithData(heals, "heal", "list").out())
        .containsSubsequence("heal-1", "request", "task-7", "scan", "task-8", "read")
        .containsOnlyOnce("task-7")
        .doesNotContain("task-6");
  }

  @Test
  void watchFollowsABlockedDrainWhileItMovesSegments() throws Exception {
    var responses =
        List.of(
            drain("blocked", 454), drain("blocked", 454), drain("blocked", 6), drain("drained", 0));
    assertThat(runWithResponses(responses, "origins", "drain", "old", "--watch").code()).isZero();
  }

  private static Response drain(String state, int left) {
    return new Response(
        200,
        "{\"success\":true,\"data\":{\"state\":\"%s\",\"segments_left\":%d}}"
            .formatted(state, left));
  }

  @Test
  @DisplayName("F8: --watch fails if the operation does not complete")
  void watchFailsIfOperationIsIncomplete() throws Exception {
    var drain = "{\"id\":\"old\",\"state\":\"%s\",\"segments_left\":%d,\"moved\":1}";
    assertThat(
            runWithData(drain.formatted("paused", 7), "origins", "drain", "old", "--watch").code())
        .isEqualTo(1);
    assertThat(
            runWithData(drain.formatted("drained", 0), "origins", "drain", "old", "--watch").code())
        .isZero();
    var read = "{\"verification\":{\"status\":\"completed\",\"files\":9,\"unreadable\":%d}}";
    assertThat(runWithData(read.formatted(2), "trees", "verify", "photos", "--watch").code())
        .isEqualTo(1);
    assertThat(runWithData(read.formatted(0), "trees", "verify", "photos", "--watch").code())
        .isZero();
  }

  @Test
  void warnsAboutUnencryptedDataOnRemoteOrigins() throws Exception {
    var durability = "{\"buckets\":[],\"warnings\":[\"Encrypt photos\"]}";
    assertThat(runWithData(durability, "durability").out()).contains("WARNING: Encrypt photos");
    assertThat(runStatus(new Response(200, durability)).out()).contains("Encrypt photos");
    var checks = "{\"checks\":[{\"status\":\"warning\",\"text\":\"It is remote\"}]}";
    var added = runWithData(checks, "origins", "add", "box", "sftp");
    assertThat(added.code()).isZero();
    assertThat(added.err()).contains("warning: It is remote");
  }

  @Test
  void durabilityPrintsWarnings() throws Exception {
    var durability =
        """
        {"buckets": [
          {"bucket": "photos", "warning": "Cannot reach disk-7", "unreachable_origins": ["disk-7"]},
          {"bucket": "old", "warning": "Bucket old has no parity", "unreachable_origins": []}]}
        """;
    assertThat(runWithData(durability, "durability").out())
        .contains("UNKNOWN in photos: Cannot reach disk-7", "WARNING: Bucket old has no parity");
  }

  @Test
  @DisplayName("B7: a cached listing is labeled")
  void labelsCachedListing() throws Exception {
    var files = "{\"files\":[],\"as_of\":\"2026-05-01T00:00:00Z\"}";
    assertThat(runWithData(files, "trees", "files", "photos").out())
        .contains("cached listing as of 2026-05-01T00:00:00Z");
    var now = files.replace("\"2026-05-01T00:00:00Z\"", "null");
    assertThat(runWithData(now, "trees", "files", "photos").out()).doesNotContain("cached listing");
  }

  @Test
  void parsesPolicyValues() {
    assertThat(PolicyCommand.parseChanges(Map.of("bandwidth_limit_mbps", "null")))
        .hasToString("{\"bandwidth_limit_mbps\":0}");
    assertThat(PolicyCommand.parseChanges(Map.of("max_verification_age.logs", "")))
        .hasToString("{\"max_verification_age\":{\"logs\":\"never\"}}");
    assertThatThrownBy(() -> PolicyCommand.parseChanges(Map.of("rebuild_after", "null")))
        .hasMessageContaining("Cannot clear rebuild_after");
    assertThat(PolicyCommand.parseFields(Map.of("a", "12")).toString()).isEqualTo("{\"a\":12}");
    assertThat(PolicyCommand.parseFields(Map.of("a", "true")).toString()).isEqualTo("{\"a\":true}");
    assertThat(PolicyCommand.parseFields(Map.of("a", "12h")).toString())
        .isEqualTo("{\"a\":\"12h\"}");
    assertThat(PolicyCommand.parseFields(Map.of("a", "[\"x\"]")).toString())
        .isEqualTo("{\"a\":[\"x\"]}");
    assertThat(PolicyCommand.parseFields(Map.of("m.critical_buckets", "High")).toString())
        .isEqualTo("{\"m\":{\"critical_buckets\":\"High\"}}");
  }

  @Test
  @DisplayName("tables replace control characters and let long cells overflow")
  void tableSanitizesCells() {
    var out = new ByteArrayOutputStream();
    var wide = "x".repeat(300);
    new TextTable("KEY", "SIZE")
        .row("a\n\u001B[2J", "1")
        .row(wide, "2")
        .print(new PrintStream(out, true, StandardCharsets.UTF_8), "");
    assertThat(out.toString(StandardCharsets.UTF_8).lines())
        .containsExactly("KEY     SIZE", "a\uFFFD\uFFFD[2J  1", wide + "  2");
  }

  @Test
  void progressPrintsEveryTenPercentWithoutTerminal() {
    var out = new ByteArrayOutputStream();
    var bar = new ProgressBar(new PrintStream(out, true, StandardCharsets.UTF_8), "scan", false);
    for (int i = 0; i <= 1000; i++) {
      bar.show(i / 1000.0, i + " objects");
    }
    bar.end();
    assertThat(out.toString(StandardCharsets.UTF_8).lines()).hasSize(11);
  }

  @Test
  void progressPrintsEachReasonToWaitOnceWithoutTerminal() {
    var out = new ByteArrayOutputStream();
    var bar = new ProgressBar(new PrintStream(out, true, StandardCharsets.UTF_8), "move", false);
    bar.show(0.5, "copying");
    bar.showWait(0.5, "It lacks 1.5 GB.");
    bar.showWait(0.5, "It lacks 1.4 GB.");
    bar.showWait(0.5, "An upload is running.");

    assertThat(out.toString(StandardCharsets.UTF_8))
        .hasLineCount(3)
        .contains("1.5 GB", "An upload");
  }

  @Test
  @Tag("slow")
  void commandsQuotedInMessagesAreValid() throws Exception {
    var quoted =
        Pattern.compile(
            "'(?:bin/)?kintsugi (?!dev|serve|recover|extract|config|certs|help COMMAND)([^'\"\n]+)'");
    var commands = new ArrayList<String>();
    try (var paths = Files.walk(Path.of("src/main/java"))) {
      for (var path : paths.filter(Files::isRegularFile).toList()) {
        var source =
            Files.readString(path)
                .replaceAll("\"\\s*\\+\\s*\"", "")
                .replaceAll("\"\\s*\\+\\s*[\\w.()]+\\s*\\+\\s*\"|%[sd]", "1");
        quoted.matcher(source).results().forEach(match -> commands.add(match.group(1)));
      }
    }
    assertThat(commands).isNotEmpty();
    var cli = KintsugiCli.allCommands();
    for (var command : commands) {
      assertThatCode(() -> cli.parseArgs(command.split(" ", -1)))
          .as(command)
          .doesNotThrowAnyException();
    }
  }

  @Test
  void originHelpListsFieldsOfEachKind() {
    assertThat(run("origins", "add", "--help").out())
        .containsSubsequence("smb", "host share user", "sftp", "known_hosts", "secret_key", "role");
  }

  private static final String ORIGINS =
      """
      {"origins": [{"role": "shards", "device": "sda", "total_bytes": 5000, "free_bytes": 2000},
                   {"role": "shards", "device": "sda", "total_bytes": 5000, "free_bytes": 2000},
                   {"role": "shards", "total_bytes": null, "free_bytes": null},
                   {"role": "files", "total_bytes": 9000, "free_bytes": 9000}]}
      """;

  private static final String CAPACITY =
      """
      {"total_bytes": 5000, "free_bytes": 2000, "unknown_origins": ["s3"], "layouts": [
        {"layout": "2+1", "capacity_bytes": 400, "usable_bytes": 100, "unusable_bytes": 1850,
         "limited_by": ["a", "b"]}],
       "estimates": {"verification": null,
         "rebuild": {"seconds": 190000, "origin": "a", "basis": "rebuild"},
         "current_rebuild": {"segments_left": 5, "bytes_left": 900, "eta_seconds": 4000}}}
      """;

  private static CliResult runStatus(Response durability) throws Exception {
    var health = new Response(200, "{\"status\":\"Degraded\"}");
    return runWithResponses(List.of(health, new Response(200, CAPACITY), durability), "status");
  }

  @Test
  void statusShowsCapacityObjectsAndWeakestBucket() throws Exception {
    var durability =
        """
        {"objects": 7, "bytes": 1500, "buckets": [
          {"bucket": "a", "objects": 3, "survives_losses": 2},
          {"bucket": "b", "objects": 4, "survives_losses": 1, "warning": "Cannot reach nas"}]}
        """;
    assertThat(runStatus(new Response(200, durability)).out())
        .contains("2.0 kB free of 5.0 kB", "unknown on s3", "7 object versions (1.5 kB)")
        .contains("duration not measured yet", "about 2d5h, from a measured rebuild (longest: a)")
        .contains("5 segments and 900 B left, about 1h7m")
        .contains("100 B more fits as 2+1 (75% full); limited by a, b")
        .contains("1 further shard loss (weakest bucket: b)");
  }

  @Test
  void objectsOnUnreachableOriginsAreNotCalledLost() throws Exception {
    var durability =
        """
        {"buckets": [
          {"bucket": "a", "objects": 3, "survives_losses": -1, "warning": "Cannot reach nas"}]}
        """;
    assertThat(runStatus(new Response(200, durability)).out())
        .contains("UNREADABLE objects in bucket a");
    assertThat(runWithData(durability, "durability").out()).contains("UNREADABLE objects");
  }

  @Test
  void durabilityShowsTheVerifiedShareAndItsAge() throws Exception {
    var durability =
        """
        {"buckets": [
          {"bucket": "a", "oldest_verified": "2020-01-01T00:00:00Z", "verified_share": 0.29},
          {"bucket": "b", "oldest_verified": "2020-01-01T00:00:00Z", "verified_share": 0.9975,
           "verified_share_estimated": true}]}
        """;
    assertThat(runWithData(durability, "durability").out())
        .containsPattern("  29%, oldest \\d+d.* ago")
        .contains("about 99%, oldest");
  }

  @Test
  void statusShowsHealthWhileCatalogIsUnavailable() throws Exception {
    assertThat(runStatus(new Response(503, "{\"message\":\"fenced\"}")).out())
        .contains("Degraded", "Durability  unknown: fenced");
    assertThat(runStatus(new Response(503, "{}")).code()).isEqualTo(1);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          status | {"safety": {"level": "lost"}}
          status | {"buckets": [{"survives_losses": -1}]}
          system health | {"status": "degraded", "safety": {"level": "lost"}}
          durability | {"buckets": [{"survives_losses": -1}]}
          scan status scan-1 | {"issues": [{"issue_type": "Unrecoverable"}]}
          scan status scan-1 | {"issues_next": "more", "safety": {"level": "lost"}}
          scan start --watch | {"status": "Completed", "complete": true, "issues": [{"issue_type": "Unrecoverable"}]}
          heal list | {"automatic": [{"status": "Unrecoverable"}]}
          heal queue | {"unrecoverable": 1}
          trees durability | {"trees": [{"unrecoverable": 1}]}
          trees verify album --status | {"corrupt": [{"status": "unrecoverable"}]}
          buckets explain b/k | {"segments": [{"layout": {"k": 2}, "shards": [{"index": 0, "status": "verified"}, {"index": 0, "status": "verified"}]}]}
          rebuild-catalog | {"rebuild": {"phase": "done", "ended": "now", "gaps": ["3-4"]}}
          """)
  void commandThatShowsLostDataExitsWithThree(String command, String data) throws Exception {
    assertThat(runWithData(data, command.split(" ", -1)).code()).isEqualTo(3);
    assertThat(runWithData(data, (command + " --json").split(" ", -1)).code()).isEqualTo(3);
  }

  private static String healthWith(String severity, String code) {
    return """
    {"status": "degraded",
     "safety": {"level": "%1$s", "findings": [{"severity": "%1$s", "code": "%2$s"}]}}
    """
        .formatted(severity, code);
  }

  @ParameterizedTest
  @CsvSource({
    "critical, objects-without-spare, 4",
    "critical, tree-incomplete, 4",
    "critical, objects-without-parity, 0",
    "critical, pool-unwritable, 1",
    "unknown, input-missing, 1",
    "warning, objects-degraded, 0",
    "lost, objects-unreadable, 3"
  })
  void exitCodeFollowsTheVerdict(String severity, String code, int expected) throws Exception {
    var health = healthWith(severity, code);
    assertThat(runWithData(health, "status").code()).isEqualTo(expected);
    assertThat(runWithData(health, "system", "health", "--json").code()).isEqualTo(expected);
  }

  @Test
  void oneLateAnswerDoesNotMakeTheStateUnknown() throws Exception {
    var responses =
        List.of(
            new Response(200, healthWith("unknown", "input-missing")),
            new Response(200, healthWith("info", "tasks-paused")),
            new Response(200, CAPACITY),
            new Response(200, "{}"));
    assertThat(runWithResponses(responses, "status").code()).isZero();
  }

  @Test
  void durabilityFailsOnlyIfASpareShardWasPromised() throws Exception {
    var report = new Response(200, "{\"buckets\": [{\"survives_losses\": 0}]}");
    var usedUp = new Response(200, healthWith("critical", "objects-without-spare"));
    var noParity = new Response(200, healthWith("critical", "objects-without-parity"));
    assertThat(runWithResponses(List.of(report, usedUp), "durability").code()).isEqualTo(4);
    assertThat(runWithResponses(List.of(report, noParity), "durability").code()).isZero();
  }

  @Test
  void statusShowsFindingsWithoutTheirControlCharacters() throws Exception {
    var health =
        """
        {"safety": {"level": "warning", "summary": "Intact.", "findings": [
          {"severity": "warning", "message": "Healing is off.", "remedy": "Start\\u001b[2J"}]}}
        """;
    var result = runWithData(health, "status");
    assertThat(result.code()).isZero();
    assertThat(result.out()).contains("WARNING     Healing is off.").doesNotContain("\033");
  }

  @Test
  void unknownFreeSpaceIsNotShownAsNumber() throws Exception {
    assertThat(runWithData(ORIGINS, "origins").out()).contains("2.0 kB", "unknown");
  }

  @Test
  void watchedTreeVerificationFailsOnCorruptionAndPrintsOnlyJson() throws Exception {
    var running = new Response(200, "{\"verification\":{\"status\":\"running\"}}");
    var ended = "{\"verification\":{\"status\":\"completed\",\"corrupt\":1},\"corrupt\":[%s]}";
    var repaired = new Response(200, ended.formatted(""));
    var result =
        runWithResponses(List.of(running, repaired), "trees", "verify", "a", "--watch", "--json");
    assertThat(result.code()).isEqualTo(1);
    assertThat(AdminApiClient.readTree(result.out()))
        .isEqualTo(AdminApiClient.readTree(repaired.body()));
    var lost = ended.formatted("{\"status\":\"unrecoverable\"}");
    assertThat(runWithData(lost, "trees", "verify", "a", "--watch").code()).isEqualTo(3);
  }

  @Test
  void helpListsAndDescribesEveryServerCommandOfTheLauncher() throws Exception {
    var launcher =
        Pattern.compile("(?m)^  (.*\\bserve\\b.*)\\)$")
            .matcher(Files.readString(Path.of("bin/kintsugi")));
    assertThat(launcher.find()).isTrue();
    var overview = run("--help").out();
    assertThat(run("help").out()).isEqualTo(overview);
    // Only the script of `server` runs `serve-volumes`.
    for (var name : launcher.group(1).replace(" | serve-volumes", "").split(" \\| ", -1)) {
      assertThat(overview).contains(" " + name);
      assertThat(run("help", name).out())
          .startsWith("Usage: kintsugi " + name)
          .doesNotContain("--json");
    }
  }

  @Test
  void helpDescribesCommandsAndSubcommands() {
    assertThat(run("help", "scan").out()).isEqualTo(run("scan", "--help").out());
    assertThat(run("help", "scan", "start").out()).contains("Usage: kintsugi scan start", "--mode");
    assertThat(run("alerts", "rules", "add", "--help").out())
        .contains("Usage: kintsugi alerts rules add", "--metric", "--json");
    assertThat(run("help", "config", "check").out()).contains("kintsugi config check", "--tls");
    assertThat(run("help", "scan", "nonsense").code()).isEqualTo(2);
  }

  @Test
  void usageErrorPointsToTheHelp() {
    assertThat(run("origins", "show").err().lines())
        .containsExactly(
            "kintsugi: Missing required parameter: 'ORIGIN'",
            "Run 'kintsugi origins show --help' for usage.");
    assertThat(run("scan").err()).contains("Starts a scan.");
  }

  @ParameterizedTest
  @ValueSource(strings = {"heal request", "buckets explain", "trees file"})
  void objectIsNamedWithOneArgument(String command) throws Exception {
    try (var node = RecordingServer.http(200, "{}")) {
      var environment = Map.of("KINTSUGI_URL", node.url());
      assertThat(CliResult.run(environment, (command + " photos/2026/a.jpg").split(" ", -1)).code())
          .isZero();
      for (var object : List.of("photos", "photos/", "/a.jpg", "photos/2026 a.jpg")) {
        assertThat(CliResult.run(environment, (command + " " + object).split(" ", -1)).code())
            .isEqualTo(2);
      }
      assertThat(node.requests).hasSize(1);
      assertThat(node.requests.getFirst().toString())
          .contains("photos")
          .doesNotContain("photos/2026");
    }
  }

  @Test
  void metricsHaveUnitsAndFewDecimals() throws Exception {
    var metrics =
        """
        {"system": {"memory_used_bytes": 2845798400, "uptime_seconds": 684, "usage_percent": 69.5210191483,
                    "avg_latency_ms": 238.88888888888889, "cpu_usage_ratio": 0.30434782608695654}}
        """;
    assertThat(
            runWithData(metrics, "metrics", "show")
                .out()
                .lines()
                .skip(1)
                .map(line -> line.split(" +", 3)[2]))
        .containsExactly("2.8 GB", "11m24s", "69.5 %", "238.89 ms", "0.304");
  }

  @Test
  void fieldsArePrintedWithoutJsonSyntax() throws Exception {
    var bucket =
        """
        {"layout": {"k": 6, "m": 2}, "warning": null, "verify": "30d", "verify_seconds": 2592000.0,
         "threshold": 0.99995, "mapping": {"critical": "High"}, "origins": ["a", "b"],
         "copies": [{"origin": "nas", "size": 3000}]}
        """;
    assertThat(runWithData(bucket, "buckets", "show", "b").out().replaceAll(" +", " ").lines())
        .containsExactly(
            "FIELD VALUE",
            "layout 6+2",
            "warning -",
            "verify 30d",
            "threshold 0.99995",
            "mapping.critical High",
            "origins a, b",
            "",
            "copies:",
            " ORIGIN SIZE",
            " nas 3.0 kB");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "buckets",
        "trees",
        "alerts silences",
        "alerts channels",
        "scan list",
        "heal list",
        "origins outages",
        "profiles",
        "keys",
        "tokens",
        "durability",
        "metrics history up"
      })
  void emptyListIsDescribedInWords(String command) throws Exception {
    assertThat(runWithData("{}", command.split(" ", -1)).out()).startsWith("No ").hasLineCount(1);
  }

  @Test
  void backupDescribesItsContentWithoutTableNames(@TempDir Path directory) throws Exception {
    var backup =
        """
        {"content": "x", "tables": [{"table": "access.app_user", "rows": 2}, {"table": "access.bootstrap", "rows": 1},
          {"table": "analytics.history_0", "rows": 3}, {"table": "analytics.history_1", "rows": 4}]}
        """;
    assertThat(runWithData(backup, "backup", "create", directory.resolve("file").toString()).out())
        .containsPattern("Users +2\\nHourly metric values +7\\nSamples of user metrics +0\\nSaved");
  }

  @Test
  void printsEveryInvalidField() throws Exception {
    var error =
        """
        {"code": "VALIDATION_ERROR", "message": "Invalid", "details": {"fields": [
          {"field": "a", "error": "is bad"}, {"field": "b", "error": "is missing"}]}}
        """;
    assertThat(runWithResponse(400, error, "pool").err()).contains("a is bad", "b is missing");
  }

  @Test
  void missingFileIsReportedWithoutExceptionName() {
    assertThat(run("backup", "restore", "/no/such").err())
        .isEqualToIgnoringNewLines("kintsugi: cannot read /no/such: no such file or directory");
  }

  @Test
  void originWithoutCapacityLimitDoesNotLookFull() throws Exception {
    assertThat(runWithData("{\"capacity\": 0}", "origins", "show", "a").out())
        .doesNotContain("capacity");
    assertThat(runWithData("{\"capacity\": 5000}", "origins", "show", "a").out())
        .contains("5.0 kB");
  }

  @Test
  void healStatusShowsWhyItFailed() throws Exception {
    var heal = "{\"heal_request_id\":\"heal-1\",\"status\":\"Failed\",\"reason\":%s}";
    assertThat(
            runWithData(heal.formatted("\"no space\""), "heal", "status", "heal-1").out().lines())
        .containsExactly("heal-1 Failed", "  no space");
    assertThat(runWithData(heal.formatted("null"), "heal", "status", "heal-1").out().lines())
        .containsExactly("heal-1 Failed");
  }

  @Test
  void rebuildDescribesTheCatalogInPlainWords() throws Exception {
    var view =
        """
        {"state": "ready", "rebuild": {"phase": "done", "ended": "now", "counts":
          {"locations": 8, "open_uploads": 1, "segments": 4, "versions": 3, "buckets": 2}}}
        """;
    assertThat(runWithData(view, "rebuild-catalog").out())
        .containsPattern("Buckets +2\\s+Object versions +3\\s+Unfinished uploads +1")
        .doesNotContain("locations", "segments", "open_uploads", "WARNING");
  }

  @Test
  void rebuildThatAcceptsLossWarnsAboutRevokedCredentials() throws Exception {
    var view =
        """
        {"state": "ready", "rebuild": {"phase": "done", "ended": "now", "loss_accepted": true}}
        """;
    assertThat(runWithData(view, "rebuild-catalog").out())
        .contains("WARNING", "revoked credentials may work again");
  }

  @Test
  void rebuildPrintsWhatItCannotRuleOut() throws Exception {
    var view =
        """
        {"state": "ready", "rebuild": {"phase": "done", "ended": "now", "caveat": "a was not read"}}
        """;
    assertThat(runWithData(view, "rebuild-catalog").out()).contains("NOTE: a was not read");
  }

  @Test
  void gcSuggestsReleasingOrphansOnlyIfThereAreSome() throws Exception {
    var view = "{\"origins\":[{\"id\":\"disk1\",\"unreferenced\":%d}]}";
    assertThat(runWithData(view.formatted(0), "gc").out()).doesNotContain("--release-orphans");
    assertThat(runWithData(view.formatted(3), "gc").out()).contains("--release-orphans");
  }

  @ParameterizedTest
  @CsvSource({"00.400, 1", "00.500, 0"})
  void replicationWaitsForAllWritesBeforeTheCall(String seconds, int exitCode) throws Exception {
    var site =
        """
        {"role": "replica", "now": "2030-01-01T10:00:00.500Z", "held_buckets": {"photos": 140},
         "complete_up_to": "2030-01-01T10:00:%sZ"}\
        """
            .formatted(seconds);
    var result = runWithData(site, "replication", "status", "--wait", "--timeout", "0s");
    assertThat(result.code()).isEqualTo(exitCode);
    assertThat(result.out()).contains("Complete up to: 2030-01-01T10:00:00Z", "photos:140");
    assertThat(result.out()).contains("Never copied:   administrators, passwords and tokens");
  }

  @Test
  void replicationWaitIgnoresATimeFromBeforeTheClockWentBack() throws Exception {
    var site =
        """
        {"success": true, "data": {"role": "primary", "now": "2030-01-01T10:%s:00Z", "complete_up_to": %s}}\
        """;
    var responses =
        List.of(
            new Response(200, site.formatted("00", "null")),
            new Response(200, site.formatted("07", "\"2030-01-01T10:06:00Z\"")));
    assertThat(runWithResponses(responses, "replication", "status", "--timeout", "1s").code())
        .isOne();
  }

  @Test
  void importSummaryNamesTheUsersThatWereLeftOut() throws Exception {
    var task =
        """
        {"id": "import-1", "state": "idle", "users": true,
         "pass": {"ended_at": "2030-01-01T10:00:00Z", "left_out_users": %s}}\
        """;
    var leftOut = task.formatted("{\"count\": 2, \"names\": [\"ann\", \"bob\"]}");
    assertThat(runWithData(leftOut, "import", "status", "import-1").out())
        .contains("Users and keys left out (2): ann, bob");
    assertThat(runWithData(task.formatted("null"), "import", "status", "import-1").out())
        .contains("No users or keys were imported.");
  }

  @Test
  void inviteWritesOnlyTheInvitationToStdout() throws Exception {
    var result = runWithData("{\"invitation\":\"x\"}", "replication", "invite", "--endpoint=e");
    assertThat(result.out()).isEqualTo("x\n");
  }

  @Test
  void tasksTellsAnUnknownTaskFromOneThatCannotBeCancelled() throws Exception {
    var tasks = "{\"tasks\":[{\"id\":\"gc\"}]}";
    var unknown = runWithData(tasks, "tasks", "cancel", "nope");
    assertThat(unknown.code()).isNotZero();
    assertThat(unknown.err()).contains("Task nope does not exist");
    assertThat(runWithData(tasks, "tasks", "cancel", "gc").err()).contains("Cannot cancel task gc");
  }

  @Test
  void verdictLeadsHealthAndDoesNotWaitForAFrozenCatalog() throws Exception {
    var health =
        """
        {"safety": {"level": "lost", "summary": "Lost.", "findings": [{"code": "component-failed"}]}}
        """;
    assertThat(runWithData(health, "system", "health").out()).startsWith("Lost.");
    var responses = List.of(new Response(200, health), NO_RESPONSE, new Response(200, "{}"));
    assertThat(
            assertTimeout(Duration.ofSeconds(30), () -> runWithResponses(responses, "status"))
                .out())
        .contains("timed out", "Lost.");
  }

  @Test
  void lineFeedOfANameDoesNotStartALine() throws Exception {
    try (var server = RecordingServer.http(200, "{\"data\":{\"modified\":\"c\\nd\"}}")) {
      assertThat(run("--url", server.url(), "buckets", "explain", "photos/a\nb").out().lines())
          .singleElement()
          .asString()
          .contains("photos/a\\u000Ab", "c\\u000Ad");
    }
  }
}
