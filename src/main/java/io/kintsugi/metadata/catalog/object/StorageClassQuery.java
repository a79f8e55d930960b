package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.StorageClassList;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;

/// Reads the definitions of storage classes.
public final class StorageClassQuery {
  public static final String LIST = "SELECT * FROM storage_class ORDER BY name";

  private StorageClassQuery() {}

  public static Future<StorageClasses> load(SqlConnection tx) {
    return Database.run(tx, LIST).map(rows -> new StorageClasses(toList(rows).classes()));
  }

  public static StorageClassList toList(RowSet<Row> rows) {
    return new StorageClassList(SqlRows.map(rows, StorageClassQuery::toStorageClass));
  }

  private static StorageClass toStorageClass(Row row) {
    var overflow = row.getString("overflow");
    return new StorageClass(
        row.getString("name"),
        List.of(row.getArrayOfStrings("origins")),
        new ErasureLayout(row.getInteger("k"), row.getInteger("m")),
        List.of(row.getArrayOfStrings("s3_names")),
        overflow == null
            ? null
            : new StorageClass.Overflow(overflow, row.getInteger("overflow_percent")),
        List.of(row.getArrayOfStrings("users")),
        row.getLong("version"));
  }
}
