package io.kintsugi.tool.cli.command.access;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi users ldap`: tests the LDAP settings, and gets S3 keys with a directory password.
@Command(
    name = "ldap",
    description = {
      "Tests the LDAP directory, and gets temporary S3 keys through it.",
      "A password is asked for on the terminal, or else read as a line of standard input."
    })
public final class LdapCommand extends Subcommand {
  @Command(description = "Tests the node's LDAP settings, and names the step that fails.")
  int test(
      @Parameters(paramLabel = "NAME", arity = "0..1", description = "A person to look up.")
          @Nullable String name,
      @Option(names = "--ask-password", description = "Also try that person's password.")
          boolean askPassword)
      throws IOException {
    if (askPassword && name == null) {
      throw new CliException("USAGE", "--ask-password needs the name of a person");
    }
    var body = AdminApiClient.object().put("user", name);
    var data = api().post("/api/v1/ldap/test", body.put("password", askPassword ? ask() : null));
    printTable(
        data,
        TextTable.of(data.path("steps"))
            .column("STEP", "step")
            .column("RESULT", step -> step.path("passed").asBoolean() ? "ok" : "FAILED")
            .column("DETAIL", "detail"));
    return exitCodeFor(data.path("passed").asBoolean());
  }

  @Command(description = "Prints a temporary S3 key for a person's password. Needs no token.")
  int login(
      @Parameters(paramLabel = "NAME") String name,
      @Option(
              names = "--expires-in",
              paramLabel = "DURATION",
              description = "From 15min to 12h, which is the default.")
          @Nullable String expiresIn)
      throws IOException {
    var body = AdminApiClient.object().put("user", name).put("expires_in", expiresIn);
    var data = api().post("/api/v1/login/ldap/key", body.put("password", ask()));
    return printResult(
        data,
        () -> {
          err().println("The key expires at " + data.path("expires_at").asText() + ".");
          println("AWS_ACCESS_KEY_ID=" + data.path("access_key").asText());
          println("AWS_SECRET_ACCESS_KEY=" + data.path("secret_key").asText());
          println("AWS_SESSION_TOKEN=" + data.path("session_token").asText());
        });
  }

  private String ask() throws IOException {
    var connection = api().connection();
    if (connection.leavesHostUnencrypted()) {
      err().println("kintsugi: warning: sending the password unencrypted to " + connection.url());
    }
    return new PasswordPrompt().read("Password");
  }
}
