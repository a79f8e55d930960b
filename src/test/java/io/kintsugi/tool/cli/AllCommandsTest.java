package io.kintsugi.tool.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;

/// Runs every command with `--json` against a stub node (F8).
@Tag("slow")
class AllCommandsTest {
  /// These need FUSE or disks, or start a node. Their integration tests cover them.
  private static final Set<String> NOT_RUN = Set.of("mount", "unmount", "extract", "demo");

  /// Invocations that placeholders for the required arguments do not reach.
  private static final List<String> VARIANTS =
      List.of(
          "buckets set b --storage-class fast --dry-run",
          "system logging --set scan=debug",
          "policy scan --set a=1",
          "policy heal --set a=1",
          "expiry abort-uploads --dry-run",
          "expiry show --bucket b",
          "expiry set a=1 --dry-run",
          "expiry add r --bucket b --prefix p --set a=1",
          "expiry add r --bucket b --prefix p --set a=1 --dry-run",
          "replication restore b --endpoint https://b",
          "origins stats x",
          "origins rebalance x",
          "origins drain x --status",
          "trees verify x --status",
          "tasks pause scan-1",
          "tasks resume scan-1",
          "tasks cancel scan-1",
          "tasks cancel heal-1",
          "tasks cancel drain/x",
          "tasks cancel tree-verification/x");

  /// Operations that serve data, probes, browsers or scrapers instead of administrators, the bucket
  /// settings that any S3 client can change, and the heal backlog, which `tasks` obtains as part of
  /// the task list. The stub has no running restore or move, which the commands would poll or
  /// cancel.
  private static final Pattern NOT_ADMINISTRATION =
      Pattern.compile(
          "/docs.*|/openapi.json|/livez|/readyz|/metrics|/api/v1/blocks.*|.*/content"
              + "|/metrics/batch|/insert|/analytics|/compute|/health|/api/v1/write"
              + "|/api/v1/buckets/[^/]+/(objects|shards)|/api/v1/session|.*/events"
              + "|/api/v1/buckets/[^/]+/(history|activity|(restores|moves)/.*)"
              + "|/api/v1/s3-endpoint|/api/v1/import-sources/buckets"
              + "|/api/v1/login.*"
              + "|/api/v1/(buckets|trees)/[^/]+/(versions|object(/.*)?|delete|rights|share|archive)"
              + "|/api/v1/shared|/api/v1/session/.*"
              + "|/api/v1/(buckets|trees)/[^/]+/uploads.*"
              + "|/api/v1/buckets/[^/]+/(settings|versioning|encryption|object-lock|tagging|cors)"
              + "|/api/v1/buckets/[^/]+/(public-access-block|policy.*)|/api/v1/bucket-exposure"
              + "|/api/v1/monitoring/history|/api/v1/analytics/(metrics|tags)|/api/v1/pool/layouts"
              + "|/admin/heal/backlog");

  private static final String RESPONSE =
      "{\"data\": {\"status\": \"healthy\", \"content\": \"x\", \"verification\": {}, \"requests\": [{}]}}";

  @TempDir private static Path directory;
  private static final Map<String, CliResult> results = new LinkedHashMap<>();
  private static final List<RecordingServer.Request> requests = new ArrayList<>();

  @BeforeAll
  static void runEveryCommand() throws Exception {
    Files.writeString(directory.resolve("file"), "content");
    var invocations = new ArrayList<>(VARIANTS);
    KintsugiCli.allCommands()
        .getSubcommands()
        .forEach((name, command) -> {
          if (!NOT_RUN.contains(name)) {
            collect(name, command, invocations);
          }
        });
    invocations.add("import start x --access-key a --secret-key-file " + directory.resolve("file"));
    invocations.add("backup create --force " + directory.resolve("file"));
    try (var node = RecordingServer.http(200, RESPONSE)) {
      var environment = Map.of("KINTSUGI_URL", node.url(), "XDG_CONFIG_HOME", directory.toString());
      var input = System.in;
      for (var invocation : invocations) {
        System.setIn(new ByteArrayInputStream("current\nnew\n".getBytes(UTF_8)));
        results.put(
            invocation, CliResult.run(environment, (invocation + " --json").split(" ", -1)));
      }
      System.setIn(input);
      requests.addAll(node.requests);
    }
  }

  private static void collect(String name, CommandLine command, List<String> invocations) {
    if (command.getSubcommands().isEmpty() || command.getCommand() instanceof Callable) {
      var invocation = new StringBuilder(name);
      var spec = command.getCommandSpec();
      spec.positionalParameters().stream()
          .filter(ArgSpec::required)
          .forEach(parameter -> invocation.append(' ').append(placeholder(parameter)));
      spec.options().stream()
          .filter(option -> option.required() && option.group() == null)
          .forEach(option ->
              invocation
                  .append(' ')
                  .append(option.longestName())
                  .append('=')
                  .append(placeholder(option)));
      spec.argGroups().stream()
          .filter(group -> group.multiplicity().min() > 0 && !group.options().isEmpty())
          .map(group -> group.options().getFirst())
          .forEach(
              option -> invocation.append(" " + option.longestName() + "=" + placeholder(option)));
      invocations.add(invocation.toString());
    }
    command
        .getSubcommands()
        .forEach((child, subcommand) -> collect(name + " " + child, subcommand, invocations));
  }

  private static String placeholder(ArgSpec argument) {
    if (argument.type() == Path.class) {
      return directory.resolve("file").toString();
    }
    if (argument.type().isEnum()) {
      return argument.type().getEnumConstants()[0].toString();
    }
    if (argument.paramLabel().equals("BUCKET/KEY")) {
      return "b/k";
    }
    return argument.typeInfo().isMap() ? "a=1" : "1";
  }

  @Test
  void everyCommandPrintsOneJsonDocument() {
    assertThat(results.entrySet())
        .hasSizeGreaterThan(60)
        .filteredOn(entry -> !entry.getValue().json().isContainerNode())
        .isEmpty();
  }

  @Test
  void noCommandFailsWithUnexpectedException() {
    assertThat(results)
        .allSatisfy((invocation, result) ->
            assertThat(result.json().path("code").asText())
                .as("%s: %s", invocation, result)
                .isNotEqualTo("FAILED"));
  }

  @Test
  void everyAdministrationOperationHasCommand() throws Exception {
    var operations = new ArrayList<String>();
    try (var files = Files.list(Path.of("src/main/resources/openapi"))) {
      for (var file : files.toList()) {
        for (var path : new YAMLMapper().readTree(file.toFile()).path("paths").properties()) {
          if (!NOT_ADMINISTRATION.matcher(path.getKey()).matches()) {
            path.getValue().properties().stream()
                .filter(method -> method.getValue().has("operationId"))
                .forEach(method ->
                    operations.add(method.getKey().toUpperCase(Locale.ROOT) + " " + path.getKey()));
          }
        }
      }
    }
    // The counterpart of S3's CreateBucket; `buckets add` uses PUT, which takes more settings.
    operations.remove("POST /api/v1/buckets/{name}");
    // `tasks` lists the running restores.
    operations.remove("GET /api/v1/buckets/{name}/restores");
    assertThat(operations)
        .hasSizeGreaterThan(60)
        .filteredOn(operation -> !wasRequested(operation))
        .as("operations that no command calls; add a command or an entry in VARIANTS")
        .isEmpty();
  }

  private static boolean wasRequested(String operation) {
    var pattern = operation.replaceAll("\\{\\w+}", "[^/]+");
    return requests.stream()
        .anyMatch(request -> (request.method() + " " + request.path()).matches(pattern));
  }

  @Test
  void failureIsPrintedAsJson() {
    var result = CliResult.run(Map.of(), "status", "--json", "--url", "http://127.0.0.1:1");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.json().path("code").asText()).isEqualTo("NO_NODE");
  }

  @Test
  void addDoesNotChangeExistingBucket() {
    assertThat(Objects.requireNonNull(results.get("buckets add 1")).err())
        .contains("already exists");
  }

  @Test
  void bashCompletesCommandsAndOptions() throws Exception {
    var script =
        Files.writeString(
            directory.resolve("completion"), CliResult.run(Map.of(), "completion").out());
    assertThat(complete(script, "kintsugi orig")).containsExactly("origins");
    assertThat(complete(script, "kintsugi serve --tls-c")).containsExactly("--tls-cert");
    assertThat(complete(script, "kintsugi origins dr")).containsExactly("drain");
    assertThat(complete(script, "kintsugi scan start --wa")).containsExactly("--watch");
  }

  private static List<String> complete(Path script, String line) throws Exception {
    var test =
        """
        source "$1"
        COMP_LINE=$2; COMP_WORDS=($2); COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
        _complete_kintsugi
        printf '%s\\n' "${COMPREPLY[@]}"
        """;
    var bash = new ProcessBuilder("bash", "-c", test, "bash", script.toString(), line).start();
    return new String(bash.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
        .lines()
        .toList();
  }
}
