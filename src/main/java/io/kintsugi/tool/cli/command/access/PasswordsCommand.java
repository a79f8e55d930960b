package io.kintsugi.tool.cli.command.access;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/// `kintsugi users passwords`: manages the passwords with which users sign in to the dashboard.
@Command(
    name = "passwords",
    description = {
      "Manages the dashboard passwords of users.",
      "A password is asked for on the terminal, or else read as a line of standard input."
    })
public final class PasswordsCommand extends Subcommand {
  private final PasswordPrompt prompt = new PasswordPrompt();

  @Command(description = "Shows whether a user has a password.")
  int show(@Parameters(paramLabel = "USER") String user) {
    return printFields(api().get(pathOf(user)));
  }

  @Command(description = "Sets a user's password, and ends the sessions of the previous one.")
  int set(@Parameters(paramLabel = "USER") String user) throws IOException {
    var body = AdminApiClient.object().put("password", prompt.readNew());
    return printMessage(
        CredentialCommandSupport.reportObtained(api().put(pathOf(user), body, null), err()),
        "Set the password of " + user);
  }

  @Command(description = "Changes your own password, given the current one. Needs no token.")
  int change(@Parameters(paramLabel = "USER") String user) throws IOException {
    var body =
        AdminApiClient.object()
            .put("user", user)
            .put("password", prompt.read("Current password"))
            .put("new_password", prompt.readNew());
    return printMessage(
        api().put("/api/v1/login/password", body, null), "Changed the password of " + user);
  }

  @Command(description = "Removes a user's password and ends its sessions.")
  int remove(@Parameters(paramLabel = "USER") String user) {
    return printMessage(
        CredentialCommandSupport.reportObtained(api().delete(pathOf(user)), err()),
        "Removed the password of " + user);
  }

  private static String pathOf(String user) {
    return "/api/v1/users/" + AdminApiClient.escape(user) + "/password";
  }
}
