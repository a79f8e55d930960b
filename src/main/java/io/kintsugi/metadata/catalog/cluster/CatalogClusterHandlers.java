package io.kintsugi.metadata.catalog.cluster;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC_ONE_NODE;

import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.CheckLeaseEpoch;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogTlsContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import java.util.Collections;

/// Registers the methods for leases, the clock, the nodes of a cluster and the TLS identity.
public final class CatalogClusterHandlers {
  private CatalogClusterHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher, CatalogDatabases databases, long leaseMillis) {
    var leases =
        new LeaseRepository(
            databases.leases(), dispatcher.env().bus(), leaseMillis, databases.owned());
    dispatcher.handle(CatalogLeaseContract.ACQUIRE_LEASE, IGNORE_FENCE, leases::acquire);
    dispatcher.handle(
        CatalogLeaseContract.ACQUIRE_PERMANENT_LEASE, IGNORE_FENCE, leases::acquirePermanently);
    dispatcher.handle(CatalogLeaseContract.RELEASE_LEASE, IGNORE_FENCE, leases::release);
    // A lease in the future would keep the journal from lifting the fence.
    var clock = new ClockRepository(databases.general(), dispatcher.env());
    dispatcher.handle(CatalogClockContract.CORRECT_TIMES, IGNORE_FENCE, clock::correct);
    dispatcher.handle(CatalogClockContract.CHECK_CLOCK, IGNORE_FENCE, clock::check);
    dispatcher.handle(CatalogClockContract.TRUST_DATE, JOURNAL_SYNC, clock::trustDate);
    dispatcher.handle(CatalogClockContract.ADOPT_CLOCK, JOURNAL_SYNC, clock::adopt);
    dispatcher.handle(
        CatalogClockContract.COUNT_ENDING_LOCKS,
        CHECK_FENCE,
        _ -> ClockRepository.countEndingLocks(databases.counts()));
    var tls = new TlsIdentityRepository(databases.general());
    dispatcher.handle(CatalogTlsContract.GET_TLS_IDENTITY, IGNORE_FENCE, tls::get);
    dispatcher.handle(CatalogTlsContract.SAVE_TLS_IDENTITY, JOURNAL_SYNC, tls::save);
    var nodes = new NodeRepository(databases.leases());
    dispatcher.handle(
        CatalogNodeContract.RENEW_NODE,
        IGNORE_FENCE,
        request -> nodes.renew(request, databases.owned()));
    // Every readiness probe lists the nodes, which must not delay renewals.
    dispatcher.handle(
        CatalogNodeContract.LIST_NODE_ROWS,
        IGNORE_FENCE,
        new NodeRepository(databases.lookups())::list);
    var journaledNodes = new NodeRepository(databases.general());
    dispatcher.handle(CatalogNodeContract.RECORD_NODES, JOURNAL_ASYNC, journaledNodes::record);
    dispatcher.handle(CatalogNodeContract.DROP_NODE, JOURNAL_SYNC_ONE_NODE, journaledNodes::drop);
    // Every change of a file in a tree is checked. A batch starts after its requests have arrived.
    var epochChecks =
        new RequestBatcher<CheckLeaseEpoch, EmptyResponse>((_, same) ->
            LeaseRepository.checkEpoch(databases.lookups(), same.getFirst())
                .map(response -> Collections.nCopies(same.size(), response)));
    dispatcher.handle(
        CatalogLeaseContract.CHECK_LEASE_EPOCH,
        IGNORE_FENCE,
        request -> epochChecks.submit(request.toString(), request));
  }
}
