package io.kintsugi.tool.cli.command.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi access-policies`: manages the IAM-style policies of users and groups.
@Command(
    name = "access-policies",
    mixinStandardHelpOptions = true,
    description = "Manages the policies of users and groups.")
public final class AccessPoliciesCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/access-policies";

  /// The user or the group that a policy is attached to.
  static final class Holder {
    @Option(names = "--user", paramLabel = "NAME", description = "A user.")
    private @Nullable String user;

    @Option(names = "--group", paramLabel = "NAME", description = "A group.")
    private @Nullable String group;

    String path() {
      return user != null
          ? "/api/v1/users/" + AdminApiClient.escape(user)
          : "/api/v1/groups/" + AdminApiClient.escape(requireNonNull(group));
    }
  }

  @Override
  public Integer call() {
    return list();
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists access policies (the default).")
  int list() {
    var data = api().get(PATH);
    var table = new TextTable("POLICY", "KIND", "USERS", "GROUPS");
    for (var policy : data.path("policies")) {
      table.row(
          policy.path("name").asText(),
          policy.path("built_in").asBoolean() ? "built-in" : "custom",
          CredentialCommandSupport.formatNames(policy, "users"),
          CredentialCommandSupport.formatNames(policy, "groups"));
    }
    return printTable(data, table);
  }

  @Command(mixinStandardHelpOptions = true, description = "Prints the document of a policy.")
  int show(@Parameters(paramLabel = "NAME") String name) {
    var data = api().get(path(name));
    return root().print(data, () -> out().println(data.path("document").asText().strip()));
  }

  @Command(mixinStandardHelpOptions = true, description = "Creates or replaces a policy.")
  int set(
      @Parameters(paramLabel = "NAME") String name, @Parameters(paramLabel = "FILE") Path file) {
    var body = AdminApiClient.object().put("document", CredentialCommandSupport.readText(file));
    return printMessage(api().put(path(name), body, null), "Stored policy " + name);
  }

  @Command(mixinStandardHelpOptions = true, description = "Removes a policy that is not attached.")
  int remove(@Parameters(paramLabel = "NAME") String name) {
    return printMessage(api().delete(path(name)), "Removed policy " + name);
  }

  @Command(mixinStandardHelpOptions = true, description = "Attaches policies to a user or group.")
  int attach(
      @Parameters(paramLabel = "NAME", arity = "1..*") List<String> names,
      @ArgGroup(multiplicity = "1") Holder holder) {
    return change(holder, "add_policies", names);
  }

  @Command(mixinStandardHelpOptions = true, description = "Detaches policies from a user or group.")
  int detach(
      @Parameters(paramLabel = "NAME", arity = "1..*") List<String> names,
      @ArgGroup(multiplicity = "1") Holder holder) {
    return change(holder, "remove_policies", names);
  }

  private int change(Holder holder, String field, List<String> names) {
    var body = CredentialCommandSupport.putNames(AdminApiClient.object(), field, names);
    var data = api().patch(holder.path(), body);
    return printMessage(
        data,
        "Policies of %s: %s"
            .formatted(
                data.path("name").asText(),
                CredentialCommandSupport.formatNames(data, "policies")));
  }

  private static String path(String name) {
    return PATH + "/" + AdminApiClient.escape(name);
  }
}
