package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for named, exclusive leases. They are idempotent and work while the catalog is
/// fenced. Services use them through `SingletonRunner`.
public final class CatalogLeaseContract {
  /// The lease of garbage collection, whose epoch the catalog checks before data is removed.
  public static final String GC_LEASE = "gc";

  /// The lease of the node that modifies trees. Origins check its epoch before they change a file.
  public static final String TREE_WRITER_LEASE = "tree-writer";

  public static final RpcMethod<AcquireLease, LeaseStatus> ACQUIRE_LEASE =
      new RpcMethod<>("catalog.call.acquire-lease.v1", AcquireLease.class, LeaseStatus.class, 5_000)
          .local();

  /// Takes a lease that never expires, and so records a choice that is made only once.
  public static final RpcMethod<AcquireLease, LeaseStatus> ACQUIRE_PERMANENT_LEASE =
      new RpcMethod<>(
              "catalog.call.acquire-permanent-lease.v1",
              AcquireLease.class,
              LeaseStatus.class,
              5_000)
          .local();

  public static final RpcMethod<ReleaseLease, EmptyResponse> RELEASE_LEASE =
      new RpcMethod<>(
              "catalog.call.release-lease.v1", ReleaseLease.class, EmptyResponse.class, 2_000)
          .local();

  /// Fails with UNAVAILABLE (`what=lease`) if the lease has changed hands since the given epoch.
  public static final RpcMethod<CheckLeaseEpoch, EmptyResponse> CHECK_LEASE_EPOCH =
      new RpcMethod<>(
          "catalog.call.check-lease-epoch.v1", CheckLeaseEpoch.class, EmptyResponse.class, 10_000);

  /// A check of a lease.
  ///
  /// @param owner if given, the check also fails once that origin has passed to another node
  public record CheckLeaseEpoch(String name, long epoch, @Nullable OwnedOrigin owner) {}

  public record OwnedOrigin(String originId, String node) {}

  /// Renews the holder's lease, or takes it if it is free or has expired.
  ///
  /// @param holder the node name, a slash and text that is unique to the process
  /// @param idle true if the holder's node is idle, and would rather have a longer lease
  public record AcquireLease(String name, String holder, @Nullable Boolean idle) {
    public AcquireLease(String name, String holder) {
      this(name, holder, null);
    }
  }

  /// The result of [AcquireLease].
  ///
  /// @param epoch the fencing token, which increases whenever the lease changes hands
  /// @param holder the current holder, or null if there is none
  public record LeaseStatus(
      boolean acquired, long epoch, long leaseMillis, @Nullable String holder) {}

  /// Frees the lease if `holder` has it.
  public record ReleaseLease(String name, String holder) {}

  private CatalogLeaseContract() {}
}
