package io.kintsugi.monitoring.alert.event;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.StoredTarget;
import io.kintsugi.contract.notification.NotificationContract.TargetChange;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Secret;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.kintsugi.monitoring.alert.delivery.ChannelEditor;
import io.kintsugi.monitoring.alert.rule.FieldErrors;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Builds notification targets from requests, and encrypts their URL and token with the cluster
/// key. Errors never quote either.
final class TargetEditor {
  /// Includes `_` and `1`, which are usual names in MinIO.
  private static final Pattern NAME = Pattern.compile("\\w[\\w.-]{0,63}");

  private static final Pattern TOKEN = Pattern.compile("([!-~]+( [!-~]+)?)?");
  private static final Pattern USER =
      Pattern.compile("\\*|" + Principal.USER_NAME_SYNTAX + "|" + Principal.EXTERNAL_NAME_SYNTAX);
  private static final int MAX_USERS = 1_000;
  private static final int MAX_TEXT_LENGTH = 8_192;
  private static final int DEFAULT_BACKLOG = 100_000;
  private static final int MAX_BACKLOG = 10_000_000;

  record TargetSecrets(Secret url, @Nullable Secret token) {}

  private final KeyRing keys;

  TargetEditor(KeyRing keys) {
    this.keys = keys;
  }

  /// Throws INVALID_REQUEST or VALIDATION_ERROR if the result is not valid.
  ///
  /// @param old null for a new target
  StoredTarget apply(@Nullable StoredTarget old, TargetChange change) {
    var errors = new FieldErrors();
    errors.check(
        NAME.matcher(change.name()).matches(),
        "name",
        "must be 1 to 64 letters, digits, '_', '.' or '-', and not start with '.' or '-'");
    errors.checkText("url", change.url(), MAX_TEXT_LENGTH);
    errors.checkText("auth_token", change.token(), MAX_TEXT_LENGTH);
    errors.check(
        change.token() == null || TOKEN.matcher(change.token()).matches(),
        "auth_token",
        "must be printable ASCII: a token, or a scheme and a token");
    var kept = old == null ? null : decrypt(old);
    var url = change.url() != null ? new Secret(change.url()) : kept == null ? null : kept.url();
    var endpoint = ChannelEditor.checkUrl(url, errors);
    // Otherwise the stored token could be obtained by pointing the target at another server.
    errors.check(
        old == null
            || !old.hasToken()
            || change.token() != null
            || (kept != null && old.endpoint().equals(endpoint)),
        "auth_token",
        "must be given again when the server changes");
    int maxBacklog =
        requireNonNullElse(change.maxBacklog(), old == null ? DEFAULT_BACKLOG : old.maxBacklog());
    errors.check(
        maxBacklog >= 1 && maxBacklog <= MAX_BACKLOG,
        "max_backlog",
        "must be from 1 to " + MAX_BACKLOG);
    var users = requireNonNullElse(change.users(), old == null ? List.<String>of() : old.users());
    errors.check(
        users.size() <= MAX_USERS && users.stream().allMatch(USER.asMatchPredicate()),
        "users",
        "must be at most " + MAX_USERS + " user names, or * for all");
    errors.throwIfAny();
    var keptToken = kept == null || kept.token() == null ? "" : kept.token().reveal();
    var token = requireNonNullElse(change.token(), keptToken);
    var secrets = JsonObject.of("url", requireNonNull(url).reveal(), "token", token);
    return new StoredTarget(
        change.name(),
        requireNonNull(endpoint),
        !token.isEmpty(),
        SecretCipher.wrap(keys, purpose(change.name()), secrets.toBuffer().getBytes()),
        requireNonNullElse(change.enabled(), old == null || old.enabled()),
        maxBacklog,
        users);
  }

  /// Throws UNAVAILABLE if the secrets were encrypted with another cluster key.
  TargetSecrets secretsOf(StoredTarget target) {
    var secrets = decrypt(target);
    if (secrets == null) {
      throw KintsugiException.unavailable(
          "The target's URL and token were encrypted with another cluster key. Set them again.");
    }
    return secrets;
  }

  private @Nullable TargetSecrets decrypt(StoredTarget target) {
    try {
      var json =
          new JsonObject(
              Buffer.buffer(SecretCipher.unwrap(keys, purpose(target.name()), target.secrets())));
      var token = json.getString("token");
      return new TargetSecrets(
          new Secret(json.getString("url")), token.isEmpty() ? null : new Secret(token));
    } catch (IllegalArgumentException _) {
      return null;
    }
  }

  private static String purpose(String name) {
    return CatalogNotificationContract.secretsPurpose(name);
  }
}
