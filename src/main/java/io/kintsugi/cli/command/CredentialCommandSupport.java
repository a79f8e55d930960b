package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.cli.AdminApiClient;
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
      if (permissions != null) {
        var array = body.putArray("permissions");
        permissions.forEach(array::add);
      }
      return body;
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

    ObjectNode toJson() {
      var body = grants == null ? AdminApiClient.object() : grantsBody(grants);
      if (user != null) {
        body.put("user", user);
      }
      if (description != null) {
        body.put("description", description);
      }
      if (expiresIn != null) {
        body.put("expires_in", expiresIn);
      }
      return body;
    }
  }

  static ObjectNode grantsBody(Map<String, String> grants) {
    var body = AdminApiClient.object();
    var levels = body.putObject("grants");
    grants.forEach(levels::put);
    return body;
  }

  static String formatPermissions(JsonNode owner) {
    var text = new StringJoiner(",").setEmptyValue("-");
    owner.path("permissions").forEach(permission -> text.add(permission.asText()));
    return text.toString();
  }

  static String formatGrants(JsonNode credential) {
    var text = new StringJoiner(",").setEmptyValue("-");
    for (var grant : credential.path("grants").properties()) {
      text.add(grant.getKey() + "=" + grant.getValue().asText());
    }
    return text.toString();
  }

  static String formatExpiry(JsonNode credential) {
    if (credential.path("expired").asBoolean()) {
      return "expired";
    }
    return credential.hasNonNull("expires_at") ? credential.path("expires_at").asText() : "never";
  }
}
