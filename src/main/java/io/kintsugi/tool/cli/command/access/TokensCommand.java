package io.kintsugi.tool.cli.command.access;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.authorization.HostTokenFiles;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.command.access.CredentialCommandSupport.NewCredentialOptions;
import io.kintsugi.tool.cli.command.access.CredentialCommandSupport.PermissionOption;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi tokens`: lists, creates and revokes bearer tokens.
@Command(name = "tokens", description = "Manages API tokens.")
public final class TokensCommand extends CollectionCommand {
  public TokensCommand() {
    super("/api/v1/tokens");
  }

  @Override
  protected int list() {
    return list(null);
  }

  @Command(description = "Lists tokens (the default).")
  int list(
      @Option(names = "--user", paramLabel = "NAME", description = "Only this user's tokens.")
          @Nullable String user) {
    var data = api().get(path() + new QueryString().add("user", user));
    return printTable(
        data, table(data.path("tokens")), "No tokens. Create one with 'kintsugi tokens add'.");
  }

  @Command(
      description = {
        "Creates a token and prints it once, alone on standard output.",
        "Without --permission and --grant, it gets all permissions of its user."
      })
  int add(@Mixin NewCredentialOptions options, @Mixin PermissionOption permissions) {
    var data = api().post(path(), permissions.addTo(options.toJson()));
    return printResult(
        data,
        () -> {
          table(List.of(data)).print(err(), "");
          err().println("Store the token now; it cannot be shown again.");
          println(data.path("token").asText());
        });
  }

  @Command(
      description = {
        "On a node's host, prints an administrator's token for that node, valid for an hour.",
        "It needs no other credential, and may purge and shorten soft delete."
      })
  int host(
      @Parameters(paramLabel = "DIR", description = "The node's data directory.") Path directory) {
    if (!Files.exists(directory.resolve("node.lock"))) {
      throw new CliException(
          "USAGE",
          "%s is not a node's data directory, or this user cannot enter it; under 'kintsugi server', that is kintsugi_store/node on one of the volumes"
              .formatted(directory));
    }
    try {
      var token = new HostTokenFiles(directory).issue(Instant.now());
      return printMessage(AdminApiClient.object().put("token", token), token);
    } catch (IOException e) {
      throw CliException.fileError("FAILED", "write to", directory, e);
    }
  }

  @Command(description = "Replaces the grants of a token.")
  int set(
      @Parameters(paramLabel = "ID") String id,
      @Option(
              names = "--grant",
              paramLabel = "BUCKET=LEVEL",
              required = true,
              description = "read, write or owner access; repeatable.")
          Map<String, String> grants) {
    var data = api().put(path(id) + "/grants", CredentialCommandSupport.grantsBody(grants), null);
    return printTable(data, table(List.of(data)));
  }

  @Command(description = "Revokes a token.")
  int remove(@Parameters(paramLabel = "ID") String id) {
    return printMessage(
        CredentialCommandSupport.reportObtained(api().delete(path(id)), err()),
        "Removed token " + id);
  }

  private static TextTable table(Iterable<JsonNode> tokens) {
    return CredentialCommandSupport.withSharedColumns(
        TextTable.of(tokens)
            .column("ID", "id")
            .column("USER", "user")
            .column("PERMISSIONS", CredentialCommandSupport::formatPermissions));
  }
}
