package io.kintsugi.metadata.catalog.cluster;

import io.kintsugi.contract.catalog.CatalogTlsContract.GetTlsIdentity;
import io.kintsugi.contract.catalog.CatalogTlsContract.SaveTlsIdentity;
import io.kintsugi.contract.catalog.CatalogTlsContract.TlsIdentity;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;

/// Stores the generated certificate and key of a single node.
final class TlsIdentityRepository {
  private final Database db;

  TlsIdentityRepository(Database db) {
    this.db = db;
  }

  Future<TlsIdentity> get(GetTlsIdentity request) {
    return db.query("SELECT wrapped FROM tls_identity")
        .map(
            rows -> new TlsIdentity(rows.size() == 0 ? null : rows.iterator().next().getString(0)));
  }

  Future<EmptyResponse> save(SaveTlsIdentity request) {
    return db.query(
            "INSERT INTO tls_identity (wrapped) VALUES ($1) ON CONFLICT (one) DO UPDATE SET wrapped = $1",
            request.wrapped())
        .map(new EmptyResponse());
  }
}
