package io.kintsugi.e2e.access;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.StoredText;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that users, credentials and alert settings follow the journal rather than the database.
@ExtendWith(NodeLogs.class)
class JournaledAccessIT {
  private static final String REBUILD = "/admin/catalog/rebuild";
  private static final String CHANNELS = "/api/v1/monitoring/channels";
  private static final String TOKEN_LINE = "KINTSUGI_TOKEN=";

  private final PgConnectionConfig database = TestPostgres.freshCatalog();

  @Test
  void olderDumpRevivesNoRevokedTokenAndLosesNoLaterChange(@TempDir Path temp) throws Exception {
    try (var node =
        RunningNode.start(
            temp.resolve("data"),
            "serve",
            "--listen=127.0.0.1",
            "--tls=off",
            "--origins=3",
            "--postgres=" + database.revealUri())) {
      var admin = printedTokens(node.outputLines()).getFirst();
      var stolen = data(call(node, admin, "POST", "/api/v1/tokens", "{}"));
      var stolenToken = stolen.getString("token");
      node.terminate();
      onServer("CREATE DATABASE %1$s_dump TEMPLATE %1$s");
      node.restart();
      data(call(node, admin, "DELETE", "/api/v1/tokens/" + stolen.getString("id"), null));
      data(call(node, admin, "POST", "/api/v1/users", "{\"name\":\"confidential-user\"}"));
      var channel =
          JsonObject.of("name", "confidential-hook", "type", "webhook", "url", "https://a.invalid")
              .put("format", "ntfy")
              .put("enabled", false);
      data(call(node, admin, "POST", CHANNELS, channel.encode()));
      node.killJvm();
      assertThat(readJournals(temp)).contains("row-changed").doesNotContain("confidential");

      onServer("DROP DATABASE %1$s WITH (FORCE)");
      onServer("ALTER DATABASE %1$s_dump RENAME TO %1$s");
      node.restart();
      var temporary = printedTokens(node.outputLines()).getLast();
      assertThat(data(call(node, stolenToken, "GET", "/admin/catalog", null)).getString("state"))
          .isEqualTo("behind");
      assertThat(
              List.of(
                  call(node, stolenToken, "GET", "/api/v1/tokens", null),
                  call(node, stolenToken, "POST", REBUILD, "{\"accept_gap\":true}"),
                  call(node, stolenToken, "POST", REBUILD, "{\"from_empty\":true}"),
                  call(node, temporary, "POST", "/api/v1/tokens", "{}"),
                  call(
                      node,
                      temporary,
                      "PATCH",
                      "/api/v1/monitoring/rules/OriginDown",
                      "{\"enabled\":false}"),
                  call(node, temporary, "POST", CHANNELS, channel.encode())))
          .allMatch(response -> response.status() == 503)
          .allMatch(response -> response.response().body().contains("fenced"));
      assertThat(cli(node, admin, "rebuild-catalog", "--dry-run")).containsPattern("Users +1");

      assertThat(cli(node, temporary, "rebuild-catalog")).containsPattern("Users +2");

      assertThat(call(node, stolenToken, "GET", "/admin/catalog", null).status()).isEqualTo(401);
      assertThat(call(node, temporary, "GET", "/api/v1/users", null).status()).isEqualTo(403);
      assertThat(cli(node, admin, "users", "list")).contains("confidential-user");
      var hook = data(call(node, admin, "GET", CHANNELS + "/confidential-hook", null));
      assertThat(hook.getString("format")).isEqualTo("ntfy");
      assertThat(printedTokens(node.outputLines())).containsExactly(admin, temporary);
    }
  }

  @Test
  @Tag("long")
  void foundingPrintsTheInitialCredentialsAndEndsTheTemporaryToken(@TempDir Path temp)
      throws Exception {
    try (var cluster = new RunningCluster(temp, database)) {
      cluster.startUnfounded(
          List.of("serve", "--listen=127.0.0.1", "--tls=off", "--origins=3"), "a");
      var node = cluster.node("a");
      var temporary = printedTokens(node.outputLines()).getFirst();

      var output = cli(node, temporary, "cluster", "found");

      assertThat(output).contains("AWS_SECRET_ACCESS_KEY=");
      var admin = printedTokens(output.lines().toList()).getFirst();
      assertThat(cli(node, admin, "cluster", "found")).doesNotContain(TOKEN_LINE);
      var afterLostResponse = Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", temporary);
      assertThat(CliResult.run(afterLostResponse, "cluster", "found").err())
          .contains("KINTSUGI_ADMIN_TOKEN", "kintsugi tokens add --user admin");
      var created = cli(node, admin, "tokens", "add", "--user", "admin").strip();
      assertThat(cli(node, created, "users", "list")).contains("admin");
      assertThat(cli(node, admin, "keys", "add", "--user", "admin", "--grant", "*=owner"))
          .contains("AWS_SECRET_ACCESS_KEY=");
      assertThat(call(node, temporary, "GET", "/api/v1/users", null).status()).isEqualTo(403);
      assertThat(printedTokens(node.outputLines())).containsExactly(temporary);
    }
  }

  private static List<String> printedTokens(List<String> lines) {
    return lines.stream()
        .map(String::strip)
        .filter(line -> line.startsWith(TOKEN_LINE))
        .map(line -> line.substring(TOKEN_LINE.length()))
        .toList();
  }

  private static String readJournals(Path root) throws IOException {
    var text = new StringBuilder();
    try (var files = Files.walk(root)) {
      for (var file : files.filter(path -> path.toString().contains("/journal/")).toList()) {
        text.append(
            Files.isRegularFile(file) && !file.endsWith("ballast") ? StoredText.read(file) : "");
      }
    }
    return text.toString();
  }

  private void onServer(String sql) throws SQLException {
    try (var connection = database.withDatabase("postgres").connect();
        var statement = connection.createStatement()) {
      statement.execute(sql.formatted(database.database()));
    }
  }

  private static RestTestClient.Response call(
      RunningNode node, String token, String method, String path, @Nullable String body) {
    try (var rest = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
      return rest.call(method, path, body, "Authorization", "Bearer " + token);
    }
  }

  private static JsonObject data(RestTestClient.Response response) {
    assertThat(response.status()).as(response.response().body()).isBetween(200, 201);
    return requireNonNull(response.data());
  }

  private static String cli(RunningNode node, String token, String... args) {
    var result =
        CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", token), args);
    assertThat(result.code()).as(result.toString()).isZero();
    return result.out();
  }
}
