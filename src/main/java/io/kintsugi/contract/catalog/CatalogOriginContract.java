package io.kintsugi.contract.catalog;

import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the cluster identity and the lifecycle of origins. An origin is writable only
/// while its row is `ready` and its marker has the row's incarnation.
public final class CatalogOriginContract {
  public static final RpcMethod<GetCluster, Cluster> GET_CLUSTER =
      new RpcMethod<>("catalog.call.get-cluster.v1", GetCluster.class, Cluster.class);
  public static final RpcMethod<ListOriginRows, OriginRows> LIST_ORIGIN_ROWS =
      new RpcMethod<>("catalog.call.list-origin-rows.v1", ListOriginRows.class, OriginRows.class);
  public static final RpcMethod<SaveOriginRow, OriginRow> SAVE_ORIGIN_ROW =
      new RpcMethod<>(
          "catalog.call.save-origin-row.v1", SaveOriginRow.class, OriginRow.class, 300_000);

  public record GetCluster() {}

  /// The cluster this catalog belongs to.
  ///
  /// @param clusterId 32 random hex digits, generated when the database is first used
  /// @param empty whether no object data was ever committed; if so, non-empty origins are rejected
  /// @param fenceCode why the catalog is fenced, or null. No origin is admitted while it is fenced.
  public record Cluster(
      String clusterId, Instant created, boolean empty, @Nullable String fenceCode) {}

  public record ListOriginRows() {}

  public record OriginRows(List<OriginRow> rows) {
    public OriginRows {
      rows = List.copyOf(rows);
    }
  }

  /// The catalog's record of an origin.
  ///
  /// @param state new (marker not yet written), ready or removed
  /// @param incarnation 16 hex digits that change when the storage is replaced
  /// @param safeModeReason why writes and deletes are suspended, or null; set only in listings
  /// @param encrypted once true, it also holds for the storage that replaces this one
  public record OriginRow(
      String originId,
      OriginKind kind,
      String path,
      OriginLifecycle state,
      String incarnation,
      Instant created,
      @Nullable String safeModeReason,
      boolean encrypted) {}

  /// Inserts or updates an origin. Idempotent by origin, incarnation and state. Fails with CONFLICT
  /// (`what=origin`) on a concurrent update, or if a new incarnation would lose data and that is
  /// not accepted.
  ///
  /// @param expectedIncarnation the current incarnation, or null if the origin must not exist yet
  public record SaveOriginRow(
      String originId,
      OriginKind kind,
      String path,
      OriginLifecycle state,
      String incarnation,
      @Nullable String expectedIncarnation,
      boolean encrypted,
      AcceptedRisks accepted) {
    public SaveOriginRow(
        String originId,
        OriginKind kind,
        String path,
        OriginLifecycle state,
        String incarnation,
        @Nullable String expectedIncarnation,
        boolean encrypted) {
      this(
          originId,
          kind,
          path,
          state,
          incarnation,
          expectedIncarnation,
          encrypted,
          AcceptedRisks.NONE);
    }
  }

  private CatalogOriginContract() {}
}
