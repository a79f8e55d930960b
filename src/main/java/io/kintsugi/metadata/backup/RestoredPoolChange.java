package io.kintsugi.metadata.backup;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract.CheckPoolChange;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Finds what a backup would do to the pool, whose origins may have changed since: it restores the
/// settings of the pool and its origins, and the health overrides that have not expired.
final class RestoredPoolChange {
  private RestoredPoolChange() {}

  /// Returns the change to check, or empty if the backup cannot restrict the pool.
  static Optional<CheckPoolChange> find(
      BackupArchive archive,
      List<OriginDefinition> restricted,
      Instant now,
      AcceptedRisks accepted) {
    var config =
        rows(archive, PolicyBackup.FEATURE, "policy")
            .filter(row -> "pool".equals(row.getString("kind")))
            .map(row -> StoredPolicyCodec.decodePoolConfig(row.getString("content")))
            .findFirst()
            .orElse(null);
    var unhealthyIds =
        rows(archive, BackupScope.CATALOG, "health_override")
            .filter(row -> HealthStatus.UNHEALTHY.label().equals(row.getString("state")))
            .filter(
                row -> OffsetDateTime.parse(row.getString("expires_at")).toInstant().isAfter(now))
            .map(row -> row.getString("origin_id"))
            .toList();
    return config == null && restricted.isEmpty() && unhealthyIds.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new CheckPoolChange(
                "restore the backup", restricted, List.of(), unhealthyIds, config, accepted));
  }

  private static Stream<JsonObject> rows(BackupArchive archive, String feature, String table) {
    return archive.find(feature).stream()
        .flatMap(schema -> schema.tables().stream())
        .filter(dump -> dump.name().equals(table))
        .flatMap(dump -> new JsonArray(dump.json()).stream())
        .map(JsonObject.class::cast);
  }
}
