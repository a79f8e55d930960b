package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the certificate and key that a single node has generated.
public final class CatalogTlsContract {
  public static final RpcMethod<GetTlsIdentity, TlsIdentity> GET_TLS_IDENTITY =
      new RpcMethod<>("catalog.call.get-tls-identity.v1", GetTlsIdentity.class, TlsIdentity.class);

  /// Responds once the identity is journaled. Idempotent.
  public static final RpcMethod<SaveTlsIdentity, EmptyResponse> SAVE_TLS_IDENTITY =
      new RpcMethod<>(
          "catalog.call.save-tls-identity.v1", SaveTlsIdentity.class, EmptyResponse.class);

  public record GetTlsIdentity() {}

  /// The certificate and its key in PEM format, encrypted with the cluster key; null if none is
  /// stored.
  public record TlsIdentity(@Nullable String wrapped) {}

  public record SaveTlsIdentity(String wrapped) {}

  private CatalogTlsContract() {}
}
