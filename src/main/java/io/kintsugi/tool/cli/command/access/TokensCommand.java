package io.kintsugi.tool.cli.command.access;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.command.access.CredentialCommandSupport.NewCredentialOptions;
import io.kintsugi.tool.cli.command.access.CredentialCommandSupport.PermissionOption;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi tokens`: lists, creates and revokes bearer tokens.
@Command(name = "tokens", mixinStandardHelpOptions = true, description = "Manages API tokens.")
public final class TokensCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/tokens";

  @Override
  public Integer call() {
    return list(null);
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists tokens (the default).")
  int list(
      @Option(names = "--user", paramLabel = "NAME", description = "Only this user's tokens.")
          @Nullable String user) {
    var data = api().get(PATH + new QueryString().add("user", user));
    return printTable(
        data, table(data.path("tokens")), "No tokens. Create one with 'kintsugi tokens add'.");
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = {
        "Creates a token and prints it once, alone on standard output.",
        "Without --permission and --grant, it gets all permissions of its user."
      })
  int add(@Mixin NewCredentialOptions options, @Mixin PermissionOption permissions) {
    var data = api().post(PATH, permissions.addTo(options.toJson()));
    return root()
        .print(
            data,
            () -> {
              table(List.of(data)).print(err(), "");
              err().println("Store the token now; it cannot be shown again.");
              out().println(data.path("token").asText());
            });
  }

  @Command(mixinStandardHelpOptions = true, description = "Replaces the grants of a token.")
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

  @Command(mixinStandardHelpOptions = true, description = "Revokes a token.")
  int remove(@Parameters(paramLabel = "ID") String id) {
    return printMessage(api().delete(path(id)), "Removed token " + id);
  }

  private static String path(String id) {
    return PATH + "/" + AdminApiClient.escape(id);
  }

  private static TextTable table(Iterable<JsonNode> tokens) {
    var table = new TextTable("ID", "USER", "PERMISSIONS", "GRANTS", "EXPIRES", "DESCRIPTION");
    for (var token : tokens) {
      table.row(
          token.path("id").asText(),
          token.path("user").asText(),
          CredentialCommandSupport.formatPermissions(token),
          CredentialCommandSupport.formatGrants(token),
          CredentialCommandSupport.formatExpiry(token),
          token.path("description").asText());
    }
    return table;
  }
}
