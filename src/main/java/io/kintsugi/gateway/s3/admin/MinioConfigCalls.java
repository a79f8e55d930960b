package io.kintsugi.gateway.s3.admin;

import static io.kintsugi.gateway.s3.admin.MinioAdminRoute.encrypted;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.DeleteTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.CatalogNotificationContract.StoredTarget;
import io.kintsugi.contract.notification.NotificationContract;
import io.kintsugi.contract.notification.NotificationContract.TargetChange;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.admin.MinioAdminRoute.Call;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Region;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Translates `mc admin config`.
///
/// A webhook is a notification target. Any other setting is refused unless it holds already. Errors
/// never quote a request, which can hold secrets anywhere.
final class MinioConfigCalls {
  private static final String WEBHOOK = "notify_webhook";
  private static final String DEFAULT_TARGET = "_";
  private static final Pattern SUBJECT = Pattern.compile("([a-z_]{1,32})(?::([\\w.-]{1,64}))?");

  /// A value may contain spaces without quotes, which the shell has usually removed.
  private static final Pattern SETTING =
      Pattern.compile("\\s*+([a-z_]++)=(?:([\"'])(.*?)\\2|(.*?))(?=\\s[a-z_]++=|$)");

  /// Events always wait in the database, so `queue_dir` asks for nothing more.
  private static final Set<String> WEBHOOK_KEYS =
      Set.of("endpoint", "auth_token", "enable", "queue_limit", "queue_dir", "comment");

  private final RuntimeEnvironment env;
  private final S3Region region;

  MinioConfigCalls(RuntimeEnvironment env, S3Region region) {
    this.env = env;
    this.region = region;
  }

  List<MinioAdminRoute> routes() {
    return List.of(
        encrypted("PUT set-config-kv", "setConfig", this::set),
        encrypted("GET get-config-kv", "getConfig", this::get),
        encrypted("DELETE del-config-kv", "deleteNotificationTarget", this::reset));
  }

  /// Returns the subsystem and target that a request starts with, or an empty text.
  static String subjectOf(String request) {
    var word = request.strip().split("\\s", 2)[0];
    return SUBJECT.matcher(word).matches() ? word : "";
  }

  /// Throws unless the subject is a webhook.
  private static String targetOf(String subject) {
    var parts = subject.split(":", 2);
    var advice =
        switch (parts[0]) {
          case WEBHOOK -> null;
          case "" -> "Name a subsystem, as in notify_webhook:NAME.";
          case "region", "site" -> "Set the region in KINTSUGI_S3_REGION.";
          case "api" -> "For cors_allow_origin, set KINTSUGI_S3_CORS_ORIGINS. Leave out the rest.";
          case "identity_openid" -> "Set KINTSUGI_OIDC_ISSUER and the other OIDC variables.";
          case "identity_ldap" -> "Set KINTSUGI_LDAP_URL and the other LDAP variables.";
          case "storage_class" -> "Use kintsugi buckets set BUCKET --layout K+M.";
          case "scanner", "heal" -> "Use kintsugi scan and kintsugi heal.";
          case "audit_webhook", "audit_kafka" -> "Read the audit log with kintsugi system audit.";
          case "logger_webhook" -> "Collect the node's output instead.";
          case String other when other.startsWith("notify_") ->
              "Events go only to webhooks; use notify_webhook.";
          default -> "Leave it out, and see Kintsugi's configuration reference.";
        };
    if (advice != null) {
      throw S3GatewayException.notImplemented(
          "Kintsugi has not implemented this setting of MinIO. " + advice);
    }
    return parts.length == 1 ? DEFAULT_TARGET : parts[1];
  }

  static Map<String, String> parseSettings(String text) {
    var settings = new HashMap<String, String>();
    var matcher = SETTING.matcher(text);
    for (int start = 0; start < text.length(); start = matcher.end()) {
      if (!matcher.region(start, text.length()).lookingAt()) {
        throw KintsugiException.invalid("Give the settings of one subsystem, as KEY=VALUE.");
      }
      settings.put(
          matcher.group(1), requireNonNullElse(matcher.group(3), matcher.group(4)).strip());
    }
    return settings;
  }

  private Future<?> set(Call call) {
    var subject = subjectOf(call.body());
    var text = call.body().strip().substring(subject.length());
    if (text.strip().replace("\"", "").equals(regionSetting(subject, call))) {
      return Future.succeededFuture();
    }
    var name = targetOf(subject);
    var settings = parseSettings(text);
    settings.entrySet().removeIf(e -> e.getKey().startsWith("client_") && e.getValue().isEmpty());
    if (!WEBHOOK_KEYS.containsAll(settings.keySet())) {
      throw KintsugiException.invalid(
          "A webhook takes only endpoint, auth_token, enable, queue_limit, queue_dir and comment. Instead of a client certificate, use auth_token.");
    }
    var enable = settings.getOrDefault("enable", "on");
    var limit = settings.getOrDefault("queue_limit", "0");
    if (!enable.matches("on|off|true|false") || !limit.matches("\\d{1,9}")) {
      throw KintsugiException.invalid("Set enable to on or off, and queue_limit to a number.");
    }
    var change =
        new TargetChange(
            name,
            settings.get("endpoint"),
            settings.get("auth_token"),
            enable.matches("on|true"),
            Integer.parseInt(limit) == 0 ? null : Integer.valueOf(limit),
            null);
    return env.bus()
        .request(NotificationContract.UPDATE_TARGET, change)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? env.bus().request(NotificationContract.CREATE_TARGET, change)
                : Future.failedFuture(cause))
        .mapEmpty();
  }

  /// Returns the present region as this subsystem writes it, or null if it has none.
  private @Nullable String regionSetting(String subject, Call call) {
    return switch (subject) {
      case "region" -> "name=" + region.reportedTo(call.head());
      case "site" -> "region=" + region.reportedTo(call.head());
      default -> null;
    };
  }

  private Future<?> get(Call call) {
    var subject = subjectOf(call.param("key"));
    var setting = regionSetting(subject, call);
    if (setting != null) {
      return Future.succeededFuture(subject + " " + setting + "\n");
    }
    var name = targetOf(subject);
    return env.bus()
        .request(CatalogNotificationContract.LIST_TARGETS, new ListTargets())
        .map(list ->
            (subject.equals(WEBHOOK) ? list.targets() : List.of(list.require(name)))
                .stream().map(each -> describe(each.target())).collect(Collectors.joining()));
  }

  /// The token and the path of the URL are secrets.
  private static String describe(StoredTarget target) {
    return "%s%s enable=%s endpoint=%s queue_limit=%d\n"
        .formatted(
            WEBHOOK,
            target.name().equals(DEFAULT_TARGET) ? "" : ":" + target.name(),
            target.enabled() ? "on" : "off",
            target.endpoint(),
            target.maxBacklog());
  }

  private Future<?> reset(Call call) {
    var subject = subjectOf(call.body());
    var request = new DeleteTarget(targetOf(subject), false);
    if (!subject.equals(call.body().strip())) {
      throw KintsugiException.invalid("Reset the whole webhook, or set the key to a new value.");
    }
    return env.bus().request(CatalogNotificationContract.DELETE_TARGET, request).mapEmpty();
  }
}
