package io.kintsugi.metadata.catalog.db;

import io.vertx.core.buffer.Buffer;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Collects rows as one array parameter per column, so that a single statement with `unnest` can
/// process any number of them.
public final class UnnestParameters {
  /// The SQL type of a column.
  public enum Type {
    ID,
    INT,
    LONG,
    TEXT,
    BOOL,
    TIME,
    BYTES;

    private Object[] newArray(int length) {
      return switch (this) {
        case ID -> new UUID[length];
        case INT -> new Integer[length];
        case LONG -> new Long[length];
        case TEXT -> new String[length];
        case BOOL -> new Boolean[length];
        case TIME -> new OffsetDateTime[length];
        case BYTES -> new Buffer[length];
      };
    }
  }

  private final List<Type> types;
  private final List<List<@Nullable Object>> columns = new ArrayList<>();

  public UnnestParameters(Type... types) {
    this.types = List.of(types);
    for (int i = 0; i < types.length; i++) {
      columns.add(new ArrayList<>());
    }
  }

  public void add(@Nullable Object... values) {
    if (values.length != columns.size()) {
      throw new IllegalArgumentException(
          "Expected " + columns.size() + " values but got " + values.length);
    }
    for (int i = 0; i < values.length; i++) {
      columns.get(i).add(values[i]);
    }
  }

  public boolean isEmpty() {
    return columns.getFirst().isEmpty();
  }

  public int size() {
    return columns.getFirst().size();
  }

  /// Returns the `leading` parameters followed by the column arrays.
  public Object[] values(Object... leading) {
    var values = new Object[leading.length + columns.size()];
    System.arraycopy(leading, 0, values, 0, leading.length);
    for (int i = 0; i < columns.size(); i++) {
      var column = columns.get(i);
      values[leading.length + i] = column.toArray(types.get(i).newArray(column.size()));
    }
    return values;
  }

  /// Returns the column arrays followed by the `trailing` parameters.
  public @Nullable Object[] valuesFollowedBy(@Nullable Object... trailing) {
    @Nullable Object[] values = Arrays.copyOf(values(), columns.size() + trailing.length);
    System.arraycopy(trailing, 0, values, columns.size(), trailing.length);
    return values;
  }
}
