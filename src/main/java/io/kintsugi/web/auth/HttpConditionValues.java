package io.kintsugi.web.auth;

import static io.kintsugi.authorization.ConditionValues.optional;

import io.kintsugi.authorization.ConditionKeys;
import io.kintsugi.authorization.ConditionValues;
import io.vertx.core.http.HttpServerRequest;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The condition values that every HTTP request has, in any protocol. The source address is that of
/// the connection, because a client can forge `X-Forwarded-For`.
///
/// @param behindTlsProxy whether the operator has declared that all clients use TLS up to a proxy
public record HttpConditionValues(HttpServerRequest request, Instant now, boolean behindTlsProxy)
    implements ConditionValues {
  @Override
  public List<String> get(String key) {
    return switch (key) {
      case ConditionKeys.SOURCE_IP -> optional(sourceAddress());
      case ConditionKeys.SECURE_TRANSPORT ->
          List.of(Boolean.toString(behindTlsProxy || request.isSSL()));
      case ConditionKeys.TLS_VERSION ->
          optional(request.isSSL() ? request.sslSession().getProtocol().replace("TLSv", "") : null);
      case ConditionKeys.REFERER -> optional(request.getHeader("Referer"));
      case ConditionKeys.USER_AGENT -> optional(request.getHeader("User-Agent"));
      case ConditionKeys.CURRENT_TIME -> List.of(now.toString());
      case ConditionKeys.EPOCH_TIME -> List.of(Long.toString(now.getEpochSecond()));
      default -> List.of();
    };
  }

  /// Omits the zone of an IPv6 address.
  private @Nullable String sourceAddress() {
    var address = request.remoteAddress();
    var text = address == null ? null : address.hostAddress();
    return text == null ? null : text.split("%", 2)[0];
  }
}
