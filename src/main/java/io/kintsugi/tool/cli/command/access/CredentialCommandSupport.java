package io.kintsugi.tool.cli.command.access;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.InputFiles;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/// Options and formatting shared by the `users`, `tokens` and `keys` commands.
final class CredentialCommandSupport {
  private CredentialCommandSupport() {}

  /// The `--permission` option.
  static final class PermissionOption {
    @Option(
        names = "--permission",
        paramLabel = "NAME",
        split = ",",
        description = "monitoring:read, monitoring:write, metrics:write or admin; repeatable.")
    private @Nullable List<String> permissions;

    ObjectNode addTo(ObjectNode body) {
      return putNames(body, "permissions", permissions);
    }
  }

  /// The options of `add`.
  static final class NewCredentialOptions {
    @Option(names = "--user", paramLabel = "NAME", description = "The owner; default admin.")
    private @Nullable String user;

    @Option(names = "--description", paramLabel = "TEXT", description = "What it is for.")
    private @Nullable String description;

    @Option(
        names = "--grant",
        paramLabel = "BUCKET=LEVEL",
        description = "read, write or owner access to a bucket, or to all with *; repeatable.")
    private @Nullable Map<String, String> grants;

    @Option(
        names = "--expires-in",
        paramLabel = "DURATION",
        description = "Such as 30d, or never. Default: 90d for a token, never for an S3 key.")
    private @Nullable String expiresIn;

    @Option(
        names = "--policy-file",
        paramLabel = "FILE",
        description = "A policy that must also allow each request, and so narrows the rights.")
    private @Nullable Path policyFile;

    ObjectNode toJson() {
      var body = grants == null ? AdminApiClient.object() : grantsBody(grants);
      return body.put("policy", policyFile == null ? null : InputFiles.readText(policyFile))
          .put("user", user)
          .put("description", description)
          .put("expires_in", expiresIn);
    }
  }

  static ObjectNode grantsBody(Map<String, String> grants) {
    var body = AdminApiClient.object();
    var levels = body.putObject("grants");
    grants.forEach(levels::put);
    return body;
  }

  static String formatPermissions(JsonNode owner) {
    return formatNames(owner, "permissions");
  }

  static String formatNames(JsonNode owner, String field) {
    var text = new StringJoiner(",").setEmptyValue("-");
    owner.path(field).forEach(name -> text.add(name.asText()));
    return text.toString();
  }

  static String formatState(JsonNode owner) {
    return owner.path("disabled").asBoolean() ? "disabled" : "enabled";
  }

  static ObjectNode disabledBody(boolean disabled) {
    return AdminApiClient.object().put("disabled", disabled);
  }

  /// Leaves the body as it is if the names are null.
  static ObjectNode putNames(ObjectNode body, String field, @Nullable List<String> names) {
    if (names != null) {
      var array = body.putArray(field);
      names.forEach(array::add);
    }
    return body;
  }

  static String formatGrants(JsonNode credential) {
    var text = new StringJoiner(",").setEmptyValue("-");
    for (var grant : credential.path("grants").properties()) {
      text.add(grant.getKey() + "=" + grant.getValue().asText());
    }
    return credential.has("policy") ? text + " (narrowed)" : text.toString();
  }

  /// Adds the columns that keys and tokens share. Their rights are the grants plus those policies.
  static TextTable withSharedColumns(TextTable table) {
    return table
        .column("GRANTS", CredentialCommandSupport::formatGrants)
        .column(
            "USER POLICIES",
            row -> row.has("user_policies") ? formatNames(row, "user_policies") : "unknown")
        .column("STATE", row -> row.path("state").asText(formatState(row)))
        .column("LAST USED", row -> row.path("last_used_at").asText("-"))
        .column("EXPIRES", row -> row.path("expires_at").asText("never"))
        .column("CREATED BY", row -> row.path("created_by").asText("-"))
        .column("DESCRIPTION", "description");
  }

  /// Prints what was obtained with a revoked credential, and returns the response.
  static JsonNode reportObtained(JsonNode data, PrintStream out) {
    if (data.has("obtained")) {
      out.println(
          "These credentials were obtained with it. After a leak, remove those that you do not know:");
      TextTable.of(data.path("obtained"))
          .column("KIND", "kind")
          .column("ID", "id")
          .column("USER", "user")
          .column("STATE", CredentialCommandSupport::formatState)
          .print(out, "");
    }
    return data;
  }
}
