package io.kintsugi.common.authorization;

import io.kintsugi.core.KintsugiException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Tells the request trace and the audit log that a credential, or what it depends on, is disabled.
/// Its client must not learn that.
public record RefusedCredential(String user, String id, String state) {
  /// The detail of a failure in which it crosses the bus.
  public static final String DETAIL = "refused_credential";

  public KintsugiException attachTo(KintsugiException failure) {
    return failure.withDetails(Map.of(DETAIL, String.join("\n", user, id, state)));
  }

  public static @Nullable RefusedCredential findIn(Throwable cause) {
    var text = cause instanceof KintsugiException known ? known.detail(DETAIL) : null;
    if (text != null) {
      var parts = text.split("\n", 3);
      return new RefusedCredential(parts[0], parts[1], parts[2]);
    }
    var inner = cause.getCause();
    return inner == null ? null : findIn(inner);
  }
}
