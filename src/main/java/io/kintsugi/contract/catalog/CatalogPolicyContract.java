package io.kintsugi.contract.catalog;

import io.kintsugi.core.bus.RpcMethod;
import java.util.List;

/// Catalog RPCs that store policies as named, versioned JSON documents.
public final class CatalogPolicyContract {
  public static final RpcMethod<ListPolicyRows, PolicyRows> LIST_POLICY_ROWS =
      new RpcMethod<>("catalog.call.list-policy-rows.v1", ListPolicyRows.class, PolicyRows.class);
  public static final RpcMethod<SavePolicyRow, PolicyRow> SAVE_POLICY_ROW =
      new RpcMethod<>("catalog.call.save-policy-row.v1", SavePolicyRow.class, PolicyRow.class);

  public record ListPolicyRows() {}

  public record PolicyRows(List<PolicyRow> rows) {
    public PolicyRows {
      rows = List.copyOf(rows);
    }
  }

  /// One policy document.
  ///
  /// @param name for example scan, heal, retention or system
  /// @param version starts at 1
  public record PolicyRow(String name, String json, long version) {}

  /// Saves a policy by compare-and-set; version 0 creates it. Idempotent. Fails with CONFLICT
  /// (`what=policy`) on a version mismatch.
  public record SavePolicyRow(String name, String json, long expectedVersion) {}

  private CatalogPolicyContract() {}
}
