package io.kintsugi.common.authorization;

import io.kintsugi.core.KintsugiException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Tells the request trace why a stored credential does not work. Its client must not learn that.
public record RefusedCredential(String user, String id, String state) {
  /// The detail of a failure in which it crosses the bus.
  public static final String DETAIL = "refused_credential";

  public KintsugiException attachTo(KintsugiException failure) {
    return failure.withDetails(Map.of(DETAIL, String.join("\n", user, id, state)));
  }

  public static @Nullable RefusedCredential findIn(Throwable cause) {
    if (cause instanceof KintsugiException known && known.detail(DETAIL) instanceof String text) {
      var parts = text.split("\n", 3);
      return new RefusedCredential(parts[0], parts[1], parts[2]);
    }
    return cause.getCause() instanceof Throwable inner ? findIn(inner) : null;
  }
}
