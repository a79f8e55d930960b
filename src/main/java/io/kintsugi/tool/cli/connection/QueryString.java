package io.kintsugi.tool.cli.connection;

import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/// Builds the query of a URL, including the question mark, from optional values.
public final class QueryString {
  private final StringJoiner parameters = new StringJoiner("&", "?", "").setEmptyValue("");

  /// Adds the parameter unless `value` is null.
  public QueryString add(String name, @Nullable Object value) {
    if (value != null) {
      parameters.add(name + "=" + AdminApiClient.escape(value.toString()));
    }
    return this;
  }

  @Override
  public String toString() {
    return parameters.toString();
  }
}
