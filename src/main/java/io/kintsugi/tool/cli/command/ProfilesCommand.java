package io.kintsugi.tool.cli.command;

import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.HttpClients;
import io.kintsugi.tool.cli.connection.ProfileStore;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.CliException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/// `kintsugi profiles`: saves the URL, token and CA of a node under a name.
@Command(name = "profiles", description = "Manages saved URLs, tokens and CA certificates.")
public final class ProfilesCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    return list();
  }

  @Command(description = "Lists profiles (the default).")
  int list() {
    var store = store();
    var data = AdminApiClient.object();
    var profiles = data.putArray("profiles");
    for (var name : store.names()) {
      var connection = store.get(name);
      var caFile = connection.caFile();
      profiles
          .addObject()
          .put("name", name)
          .put("default", store.defaultName().filter(name::equals).isPresent())
          .put("url", connection.url().toString())
          .put("has_token", connection.token() != null)
          .put("ca_file", caFile == null ? null : caFile.toString());
    }
    return printTable(data, TextTable.ofObjects(profiles), "No profiles.");
  }

  @Command(
      description =
          "Saves --url, --token-file and --ca-file, or their environment variables, as a profile."
              + " Replaces a profile of the same name.")
  int add(@Parameters(paramLabel = "NAME") String name) {
    if (!name.matches("[\\w.-]{1,64}")) {
      throw new CliException(
          "USAGE", "a profile name has up to 64 letters, digits, dots, hyphens and underscores");
    }
    var connection = root().connectionOptions().resolveWithoutProfile(root().environment());
    var caFile = connection.caFile();
    if (caFile != null) {
      // Reports an unusable file now instead of on every later command.
      HttpClients.trusting(caFile);
    }
    store().put(name, connection);
    return list();
  }

  @Command(description = "Makes a profile the default.")
  int use(@Parameters(paramLabel = "NAME") String name) {
    store().setDefault(name);
    return list();
  }

  @Command(description = "Removes a profile without revoking its token.")
  int remove(@Parameters(paramLabel = "NAME") String name) {
    store().remove(name);
    return list();
  }

  private ProfileStore store() {
    return ProfileStore.load(root().environment());
  }
}
