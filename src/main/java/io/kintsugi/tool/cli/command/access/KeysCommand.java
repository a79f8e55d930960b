package io.kintsugi.tool.cli.command.access;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.command.access.CredentialCommandSupport.NewCredentialOptions;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.InputFiles;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi keys`: lists, creates and revokes S3 keys.
@Command(name = "keys", description = "Manages S3 keys.")
public final class KeysCommand extends CollectionCommand {
  public KeysCommand() {
    super("/api/v1/keys");
  }

  @Override
  protected int list() {
    return list(null);
  }

  @Command(description = "Lists S3 keys (the default).")
  int list(
      @Option(names = "--user", paramLabel = "NAME", description = "Only this user's keys.")
          @Nullable String user) {
    var data = api().get(path() + new QueryString().add("user", user));
    return printTable(
        data, table(data.path("keys")), "No S3 keys. Create one with 'kintsugi keys add'.");
  }

  @Command(description = "Creates an S3 key and prints it once, as environment variables.")
  int add(
      @Mixin NewCredentialOptions options,
      @Option(names = "--access-key", paramLabel = "ID", description = "Default: generated.")
          @Nullable String accessKey,
      @Option(
              names = "--secret-key-file",
              paramLabel = "FILE",
              description = "Holds the secret key. Default: generated.")
          @Nullable Path secretKeyFile) {
    var body = options.toJson().put("access_key", accessKey);
    body.put("secret_key", secretKeyFile == null ? null : InputFiles.readSecret(secretKeyFile));
    var data = api().post(path(), body);
    return printResult(
        data,
        () -> {
          table(List.of(data)).print(err(), "");
          if (data.path("grants").isEmpty()) {
            err()
                .println(
                    "The key has no grants yet; only policies allow it anything. See 'keys set'.");
          }
          err().println("Store the secret key now; it cannot be shown again.");
          println("AWS_ACCESS_KEY_ID=" + data.path("access_key").asText());
          println("AWS_SECRET_ACCESS_KEY=" + data.path("secret_key").asText());
        });
  }

  @Command(description = "Replaces the grants of an S3 key.")
  int set(
      @Parameters(paramLabel = "ACCESS_KEY") String id,
      @Option(
              names = "--grant",
              paramLabel = "BUCKET=LEVEL",
              required = true,
              description = "read, write or owner access; repeatable.")
          Map<String, String> grants) {
    var data = api().put(path(id) + "/grants", CredentialCommandSupport.grantsBody(grants), null);
    return printTable(data, table(List.of(data)));
  }

  @Command(description = "Revokes an S3 key or a temporary key.")
  int remove(@Parameters(paramLabel = "ACCESS_KEY") String id) {
    return printMessage(
        CredentialCommandSupport.reportObtained(api().delete(path(id)), err()),
        "Removed key " + id);
  }

  @Command(
      name = "revoke-temporary",
      description = "Revokes the temporary keys that an S3 key has obtained.")
  int revokeTemporary(@Parameters(paramLabel = "ACCESS_KEY") String id) {
    return printMessage(
        api().delete(path(id) + "/temporary-keys"), "Revoked the temporary keys of " + id);
  }

  @Command(description = "Refuses an S3 key; ends its sessions and chosen password.")
  int disable(@Parameters(paramLabel = "ACCESS_KEY") String name) {
    return change(name, CredentialCommandSupport.disabledBody(true));
  }

  @Command(description = "Accepts an S3 key again, but nothing obtained with it.")
  int enable(@Parameters(paramLabel = "ACCESS_KEY") String name) {
    return change(name, CredentialCommandSupport.disabledBody(false));
  }

  private int change(String name, ObjectNode body) {
    var data = CredentialCommandSupport.reportObtained(api().patch(path(name), body), err());
    return printTable(data, table(List.of(data)));
  }

  private static TextTable table(Iterable<JsonNode> keys) {
    return CredentialCommandSupport.withSharedColumns(
        TextTable.of(keys).column("ACCESS KEY", "access_key").column("USER", "user"));
  }
}
