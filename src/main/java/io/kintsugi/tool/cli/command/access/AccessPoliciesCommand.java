package io.kintsugi.tool.cli.command.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.InputFiles;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi users policies`: manages the IAM-style policies of users and groups.
@Command(name = "policies", description = "Manages the policies of users and groups.")
public final class AccessPoliciesCommand extends CollectionCommand {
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

  public AccessPoliciesCommand() {
    super("/api/v1/access-policies");
  }

  @Override
  @Command(description = "Lists access policies (the default).")
  protected int list() {
    var data = api().get(path());
    var table =
        TextTable.of(data.path("policies"))
            .column("POLICY", "name")
            .column("KIND", policy -> policy.path("built_in").asBoolean() ? "built-in" : "custom")
            .column("USERS", policy -> CredentialCommandSupport.formatNames(policy, "users"))
            .column("GROUPS", policy -> CredentialCommandSupport.formatNames(policy, "groups"));
    return printTable(data, table);
  }

  @Command(description = "Prints the document of a policy.")
  int show(@Parameters(paramLabel = "NAME") String name) {
    var data = api().get(path(name));
    return printResult(data, () -> println(data.path("document").asText().strip()));
  }

  @Command(description = "Creates or replaces a policy.")
  int set(
      @Parameters(paramLabel = "NAME") String name, @Parameters(paramLabel = "FILE") Path file) {
    var body = AdminApiClient.object().put("document", InputFiles.readText(file));
    return printMessage(api().put(path(name), body, null), "Stored policy " + name);
  }

  @Command(description = "Removes a policy that is not attached.")
  int remove(@Parameters(paramLabel = "NAME") String name) {
    return printMessage(api().delete(path(name)), "Removed policy " + name);
  }

  @Command(description = "Attaches policies to a user or group.")
  int attach(
      @Parameters(paramLabel = "NAME", arity = "1..*") List<String> names,
      @ArgGroup(multiplicity = "1") Holder holder) {
    return change(holder, "add_policies", names);
  }

  @Command(description = "Detaches policies from a user or group.")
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
}
