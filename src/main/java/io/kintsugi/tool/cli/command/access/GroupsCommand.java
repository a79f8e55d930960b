package io.kintsugi.tool.cli.command.access;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.command.access.CredentialCommandSupport.PermissionOption;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi users groups`: manages sets of users who share access policies and permissions.
@Command(name = "groups", description = "Manages groups of users.")
public final class GroupsCommand extends CollectionCommand {
  public GroupsCommand() {
    super("/api/v1/groups");
  }

  @Override
  @Command(description = "Lists groups (the default).")
  protected int list() {
    var data = api().get(path());
    return printTable(
        data,
        table(data.path("groups")),
        "No groups. Create one with 'kintsugi users groups add NAME'.");
  }

  @Command(description = "Creates a group.")
  int add(
      @Parameters(paramLabel = "NAME") String name,
      @Option(
              names = "--member",
              paramLabel = "USER",
              split = ",",
              description = "A member; repeatable.")
          @Nullable List<String> members,
      @Option(
              names = "--policy",
              paramLabel = "NAME",
              split = ",",
              description = "An access policy to attach; repeatable.")
          @Nullable List<String> policies,
      @Mixin PermissionOption permissions) {
    var body = permissions.addTo(AdminApiClient.object().put("name", name));
    CredentialCommandSupport.putNames(body, "members", members);
    CredentialCommandSupport.putNames(body, "policies", policies);
    var data = api().post(path(), body);
    return printTable(data, table(List.of(data)));
  }

  @Command(description = "Changes the members of a group, or replaces its permissions.")
  int set(
      @Parameters(paramLabel = "NAME") String name,
      @Option(
              names = "--add-member",
              paramLabel = "USER",
              split = ",",
              description = "A new member; repeatable.")
          @Nullable List<String> added,
      @Option(
              names = "--remove-member",
              paramLabel = "USER",
              split = ",",
              description = "A member who leaves; repeatable.")
          @Nullable List<String> removed,
      @Mixin PermissionOption permissions,
      @Option(names = "--no-permissions", description = "Removes all permissions.") boolean none) {
    var body = permissions.addTo(AdminApiClient.object());
    if (none) {
      body.putArray("permissions");
    }
    CredentialCommandSupport.putNames(body, "add_members", added);
    return change(name, CredentialCommandSupport.putNames(body, "remove_members", removed));
  }

  @Command(description = "Removes a group, but not its members.")
  int remove(@Parameters(paramLabel = "NAME") String name) {
    return printMessage(api().delete(path(name)), "Removed group " + name);
  }

  @Command(description = "Suspends what a group allows. Its Deny statements still apply.")
  int disable(@Parameters(paramLabel = "NAME") String name) {
    return change(name, CredentialCommandSupport.disabledBody(true));
  }

  @Command(description = "Reverses disable.")
  int enable(@Parameters(paramLabel = "NAME") String name) {
    return change(name, CredentialCommandSupport.disabledBody(false));
  }

  private int change(String name, ObjectNode body) {
    var data = api().patch(path(name), body);
    return printTable(data, table(List.of(data)));
  }

  private static TextTable table(Iterable<JsonNode> groups) {
    return TextTable.of(groups)
        .column("GROUP", "name")
        .column("MEMBERS", group -> CredentialCommandSupport.formatNames(group, "members"))
        .column("POLICIES", group -> CredentialCommandSupport.formatNames(group, "policies"))
        .column("PERMISSIONS", CredentialCommandSupport::formatPermissions)
        .column("STATE", CredentialCommandSupport::formatState);
  }
}
