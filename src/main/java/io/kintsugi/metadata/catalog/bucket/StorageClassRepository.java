package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.RemoveStorageClass;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.StorageClassList;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.dispatch.FenceMode;
import io.kintsugi.metadata.catalog.object.StorageClassQuery;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.Locale;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// Stores the definitions of storage classes.
public final class StorageClassRepository {
  /// Changes take turns, and wait for the transactions that give a class to a bucket.
  private static final String LOCK = "LOCK TABLE storage_class IN EXCLUSIVE MODE";

  private static final String PUT =
      """
      INSERT INTO storage_class (name, origins, k, m, s3_names, overflow, overflow_percent, users, version)
      VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
      ON CONFLICT (name) DO UPDATE SET origins = $2, k = $3, m = $4, s3_names = $5, overflow = $6,
        overflow_percent = $7, users = $8, version = $9
      """;

  private static final String FIND_USE =
      """
      SELECT 'class ' || name || ' overflows into it' FROM storage_class WHERE overflow = $1
      UNION ALL SELECT 'it is the class of bucket ' || name FROM bucket
       WHERE name IS NOT NULL AND settings ->> 'storage_class' = $1
      UNION ALL SELECT coalesce('a rule of bucket ' || nullif(split_part(name, '/', 2), ''), 'a global rule')
                       || ' moves data to it' FROM policy WHERE $1 = ANY(permitted_classes)
      UNION ALL SELECT 'an open upload writes to it' FROM upload
       WHERE state = 'open' AND attributes ->> 'storage-class' = $1
      UNION ALL SELECT 'it holds data' FROM segment WHERE live AND storage_class = $1
      LIMIT 1
      """;

  private final Database db;
  private final RuntimeEnvironment env;

  private StorageClassRepository(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  static void register(CatalogDispatcher dispatcher, CatalogDatabases databases) {
    var classes = new StorageClassRepository(databases.general(), dispatcher.env());
    dispatcher.handle(
        CatalogStorageClassContract.LIST_STORAGE_CLASSES,
        FenceMode.IGNORE_FENCE,
        _ -> databases.lookups().query(StorageClassQuery.LIST).map(StorageClassQuery::toList));
    dispatcher.handle(
        CatalogStorageClassContract.PUT_STORAGE_CLASS, FenceMode.JOURNAL_SYNC, classes::put);
    dispatcher.handle(
        CatalogStorageClassContract.REMOVE_STORAGE_CLASS, FenceMode.JOURNAL_SYNC, classes::remove);
  }

  /// Reads the classes within a transaction.
  public static Future<StorageClasses> load(SqlConnection tx) {
    return StorageClassQuery.load(tx);
  }

  /// Resolves a name, and keeps the classes from changing until the transaction ends. STANDARD
  /// stays as it is, so that it follows whichever class has that name.
  public static Future<String> lockAndResolve(SqlConnection tx, String name) {
    return Database.run(tx, StorageClassQuery.LIST + " FOR KEY SHARE")
        .map(rows ->
            StorageClass.normalize(name).equals(StorageClass.STANDARD)
                ? StorageClass.STANDARD
                : new StorageClasses(StorageClassQuery.toList(rows).classes()).require(name));
  }

  private Future<StorageClass> put(PutStorageClass request) {
    var wanted = request.storageClass();
    var saved = wanted.withVersion(wanted.version() + 1);
    return change(
            (tx, before) -> {
              requireVersion(before.find(wanted.name()), wanted);
              return requireNamesOfRulesKept(tx, before.find(wanted.name()), wanted)
                  .compose(_ -> write(tx, saved));
            })
        .map(saved);
  }

  private static void requireVersion(@Nullable StorageClass stored, StorageClass wanted) {
    if ((stored == null ? 0 : stored.version()) != wanted.version()) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "Cannot save storage class %s: %s"
              .formatted(
                  wanted.name(),
                  wanted.version() == 0 ? "it exists already" : "it was changed meanwhile"));
    }
  }

  /// A transition whose S3 name stands for no class would move nothing. STANDARD always has one.
  private static Future<?> requireNamesOfRulesKept(
      SqlConnection tx, @Nullable StorageClass stored, StorageClass wanted) {
    if (stored == null || wanted.s3Names().containsAll(stored.s3Names())) {
      return Future.succeededFuture();
    }
    return Database.run(
            tx, "SELECT name, json FROM policy WHERE $1 = ANY(permitted_classes)", wanted.name())
        .map(rows -> {
          for (var row : rows) {
            var policy = StoredPolicyCodec.decodeRetentionPolicy(row.getString("json"));
            var lost =
                policy.rules().stream()
                    .flatMap(rule -> rule.transitions().stream())
                    .map(transition -> transition.storageClass().toUpperCase(Locale.ROOT))
                    .filter(name -> !name.equals(StorageClass.STANDARD))
                    .filter(
                        name -> stored.s3Names().contains(name) && !wanted.s3Names().contains(name))
                    .findFirst();
            if (lost.isPresent()) {
              var bucket = row.getString("name").replaceFirst("^retention/?", "");
              throw KintsugiException.conflict(
                  "Cannot take the S3 name %s from storage class %s: %s moves data to it"
                      .formatted(
                          lost.get(),
                          wanted.name(),
                          bucket.isEmpty() ? "a global rule" : "a rule of bucket " + bucket),
                  FailureReason.STORAGE_CLASS);
            }
          }
          return rows;
        });
  }

  private static Future<?> write(SqlConnection tx, StorageClass saved) {
    var overflow = saved.overflow();
    return Database.run(
        tx,
        PUT,
        saved.name(),
        saved.origins().toArray(String[]::new),
        saved.layout().k(),
        saved.layout().m(),
        saved.s3Names().toArray(String[]::new),
        overflow == null ? null : overflow.storageClass(),
        overflow == null ? null : overflow.percent(),
        saved.users().toArray(String[]::new),
        saved.version());
  }

  /// A write that is under way may still commit a segment in the class. It stays readable, and is
  /// restriped like any other that is in the wrong class.
  private Future<EmptyResponse> remove(RemoveStorageClass request) {
    var name = StorageClass.normalize(request.name());
    return change(
            (tx, before) -> {
              if (before.find(name) == null) {
                throw KintsugiException.notFound(
                    "Storage class '%s' does not exist".formatted(UntrustedText.truncate(name, 64)),
                    FailureReason.STORAGE_CLASS);
              }
              return Database.run(tx, FIND_USE, name)
                  .compose(uses -> {
                    if (uses.size() > 0) {
                      throw KintsugiException.conflict(
                          "Cannot remove storage class %s: %s"
                              .formatted(name, uses.iterator().next().getString(0)),
                          FailureReason.STORAGE_CLASS);
                    }
                    return Database.run(tx, "DELETE FROM storage_class WHERE name = $1", name);
                  });
            })
        .map(new EmptyResponse());
  }

  /// Runs a change, which gets the classes as they are before it, and announces the result.
  private Future<?> change(BiFunction<SqlConnection, StorageClasses, Future<?>> step) {
    return db.inTransaction(tx ->
            Database.run(tx, LOCK)
                .compose(_ -> load(tx))
                .compose(before -> step.apply(tx, before))
                .compose(_ -> load(tx))
                .compose(after -> JournaledTables.append(tx).map(after)))
        .onSuccess(after ->
            env.bus()
                .publish(
                    CatalogStorageClassContract.STORAGE_CLASSES_CHANGED,
                    new StorageClassList(after.defined())));
  }
}
