package io.kintsugi.core.changelog;

import io.kintsugi.core.JsonCodec;
import org.jspecify.annotations.Nullable;

/// A row of a journaled table was inserted, updated or deleted. Encrypted on the origins.
///
/// @param table the table's name, with its schema unless it belongs to the catalog
/// @param keyJson an object with the columns of the primary key
/// @param rowJson an object with all columns, or null if the row was deleted
public record RowChanged(String table, String keyJson, @Nullable String rowJson) {
  /// The only journaled table that other changes depend on.
  public static final String TREE_TABLE = "tree";

  record TreeKey(String name) {}

  /// Returns the name of the tree that this change deletes, or null.
  public @Nullable String deletedTree() {
    return table.equals(TREE_TABLE) && rowJson == null
        ? JsonCodec.decode(keyJson, TreeKey.class).name()
        : null;
  }

  @Override
  public String toString() {
    return "RowChanged[" + table + "]";
  }
}
