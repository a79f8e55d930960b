package io.kintsugi.tool.cli.command.access;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.command.access.CredentialCommandSupport.PermissionOption;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.QuotaFormat;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi users`: lists, creates and removes the owners of tokens and S3 keys.
@Command(
    name = "users",
    subcommands = {
      GroupsCommand.class,
      AccessPoliciesCommand.class,
      PasswordsCommand.class,
      LdapCommand.class
    },
    description = "Manages users and their groups, policies and passwords.")
public final class UsersCommand extends CollectionCommand {
  public UsersCommand() {
    super("/api/v1/users");
  }

  @Override
  @Command(description = "Lists users (the default).")
  protected int list() {
    var data = api().get(path());
    var users = new ArrayList<JsonNode>();
    data.path("users").forEach(users::add);
    data.path("external_users").forEach(users::add);
    return printUsers(data, users);
  }

  @Command(description = "Creates a user, whose tokens can have at most the given permissions.")
  int add(
      @Parameters(paramLabel = "NAME") String name,
      @Mixin PermissionOption permissions,
      @Mixin QuotaOptions quota) {
    var data = api().post(path(), permissions.addTo(quota.toJson().put("name", name)));
    return printUsers(data, List.of(data));
  }

  @Command(description = "Removes a user and revokes the user's tokens and S3 keys.")
  int remove(@Parameters(paramLabel = "NAME") String name) {
    return printMessage(
        CredentialCommandSupport.reportObtained(api().delete(path(name)), err()),
        "Removed user " + name);
  }

  @Command(description = "Replaces a user's own permissions, or changes the user's quota.")
  int set(
      @Parameters(paramLabel = "NAME") String name,
      @Mixin PermissionOption permissions,
      @Mixin QuotaOptions quota) {
    var body = quota.toJson();
    if (body.isEmpty()) {
      body.putArray("permissions");
    }
    return change(name, permissions.addTo(body));
  }

  @Command(description = "Refuses all tokens and keys of a user.")
  int disable(@Parameters(paramLabel = "NAME") String name) {
    return change(name, CredentialCommandSupport.disabledBody(true));
  }

  @Command(
      name = "revoke-temporary",
      description = "Revokes the temporary keys of a user, or of an identity such as oidc:ann.")
  int revokeTemporary(@Parameters(paramLabel = "NAME") String name) {
    var path = path(name) + "/temporary-keys";
    return printMessage(api().delete(path), "Revoked the temporary keys of " + name);
  }

  @Command(description = "Reverses disable.")
  int enable(@Parameters(paramLabel = "NAME") String name) {
    return change(name, CredentialCommandSupport.disabledBody(false));
  }

  private int change(String name, ObjectNode body) {
    var data = CredentialCommandSupport.reportObtained(api().patch(path(name), body), err());
    return printUsers(data, List.of(data));
  }

  private int printUsers(JsonNode data, Iterable<JsonNode> users) {
    var table =
        TextTable.of(users)
            .column("USER", "name")
            .column("PERMISSIONS", CredentialCommandSupport::formatPermissions)
            .column("GROUPS", user -> CredentialCommandSupport.formatNames(user, "groups"))
            .column("POLICIES", user -> CredentialCommandSupport.formatNames(user, "policies"))
            .column("STATE", CredentialCommandSupport::formatState)
            .column(
                "BUCKETS",
                user ->
                    user.has("usage")
                        ? QuotaFormat.formatUsage(
                            user.at("/usage/buckets").asLong(),
                            user.at("/quota/max_buckets"),
                            Long::toString)
                        : "-")
            .column("SIZE", user -> user.has("usage") ? QuotaFormat.formatSize(user) : "-")
            .column("CREATED", "created_at");
    return printTable(data, table);
  }

  /// The limits on the buckets that a user creates.
  static final class QuotaOptions {
    @Option(
        names = "--quota",
        paramLabel = "SIZE",
        description = "Limit on the total size of the user's buckets, such as 500GB, or 'none'.")
    private @Nullable String bytes;

    @Option(
        names = "--quota-buckets",
        paramLabel = "COUNT",
        description = "Limit on the number of the user's buckets, or 'none'; 100 by default.")
    private @Nullable String buckets;

    ObjectNode toJson() {
      var body = AdminApiClient.object();
      QuotaFormat.putSize(body, bytes);
      QuotaFormat.putCount(body, "max_buckets", buckets);
      return body;
    }
  }
}
