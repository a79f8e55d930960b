package io.kintsugi.gateway.rest.openapi;

import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Compares the REST operations with those that the dashboard calls (F7). The dashboard writes each
/// call's method and path as literals, so they can be read from its source.
class DashboardCoverageTest {
  private static final Path SCRIPTS = Path.of("src/main/resources/io/kintsugi/dashboard/js");
  private static final Pattern INTERPOLATION = Pattern.compile("\\$\\{[^{}`]*}");
  private static final Pattern IMPORT = Pattern.compile(" from '(\\.[^']+)';");
  private static final Pattern CALL =
      Pattern.compile(
          "(?:'(GET|POST|PUT|PATCH|DELETE)',\\s*)?(?:url)?[`']"
              + "(/(?:api|admin|aggregate|analytics|compute|metrics|status|health)[^`'?]*)");

  private static final String BLOCKS = "Programs store blocks by their hash";
  private static final String INGEST = "Programs send their samples with it";

  /// The administrative operations that have no control, and why.
  private static final Map<String, String> WITHOUT_CONTROL =
      Map.of(
          "POST /api/v1/blocks", BLOCKS,
          "PUT /api/v1/blocks/*", BLOCKS,
          "DELETE /api/v1/blocks/*", BLOCKS,
          "POST /metrics", INGEST,
          "POST /metrics/batch", INGEST,
          "POST /insert", INGEST,
          "POST /api/v1/write", INGEST,
          "POST /api/v1/login/ldap/key", "The command line gets a temporary key with it",
          "POST /compute", "The query page gets the same results from GET /aggregate",
          "POST /api/v1/monitoring/alerts", "Other systems report their alerts with it");

  @Test
  void everyAdministrativeOperationHasAControlOrAReason() throws IOException {
    var operations = permissionsByOperation();
    operations.keySet().removeAll(calls());
    operations.entrySet().removeIf(entry -> !isAdministrative(entry.getKey(), entry.getValue()));
    assertThat(operations.keySet()).containsExactlyInAnyOrderElementsOf(WITHOUT_CONTROL.keySet());
  }

  @Test
  void dashboardCallsOnlyOperationsThatExist() throws IOException {
    assertThat(calls()).isNotEmpty().isSubsetOf(permissionsByOperation().keySet());
  }

  @Test
  void scriptsImportEachOtherWithoutCycles() throws IOException {
    requireNoCycle(SCRIPTS.resolve("main.js"), List.of(), new HashSet<>());
  }

  private static void requireNoCycle(Path script, List<Path> importers, Set<Path> checked)
      throws IOException {
    assertThat(importers).as("the scripts that lead to %s", script).doesNotContain(script);
    if (checked.add(script)) {
      var chain = Stream.concat(importers.stream(), Stream.of(script)).toList();
      for (var match : IMPORT.matcher(Files.readString(script)).results().toList()) {
        requireNoCycle(script.resolveSibling(match.group(1)).normalize(), chain, checked);
      }
    }
  }

  /// An operation is administrative if it changes something, or only administrators may call it.
  private static boolean isAdministrative(String operation, String permission) {
    return !operation.startsWith("GET ") || permission.equals("admin");
  }

  private static Map<String, String> permissionsByOperation() {
    var permissions = new TreeMap<String, String>();
    for (var path : OpenApiDocument.load().getJsonObject("paths")) {
      for (var method : (JsonObject) path.getValue()) {
        permissions.put(
            method.getKey().toUpperCase(Locale.ROOT)
                + " "
                + path.getKey().replaceAll("\\{\\w+}", "*"),
            ((JsonObject) method.getValue()).getString("x-permission"));
      }
    }
    return permissions;
  }

  private static Set<String> calls() throws IOException {
    var calls = new TreeSet<String>();
    try (var files = Files.walk(SCRIPTS)) {
      for (var file : files.filter(Files::isRegularFile).toList()) {
        CALL.matcher(INTERPOLATION.matcher(Files.readString(file)).replaceAll("*"))
            .results()
            .forEach(
                call -> calls.add(requireNonNullElse(call.group(1), "GET") + " " + call.group(2)));
      }
    }
    return calls;
  }
}
