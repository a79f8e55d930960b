package io.kintsugi.journal;

import io.kintsugi.catalog.changelog.format.OriginChanges.OriginDefined;
import io.kintsugi.common.stored.StoredOriginMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListRecordedOrigins;
import io.kintsugi.contract.catalog.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.contract.origin.OriginJournalContract.WriteMembership;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.write.JournalPlacementPolicy;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Derives the [PoolMembership] from the catalog and stores it on the origins.
public final class PoolMembershipStore {
  private static final Logger LOG = LoggerFactory.getLogger(PoolMembershipStore.class);

  private final RuntimeEnvironment env;
  private final KeyRing keys;

  public PoolMembershipStore(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  public Future<PoolMembership> loadFromCatalog() {
    var bus = env.bus();
    var state = bus.request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var definitions = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    var recorded =
        bus.request(CatalogRegistryContract.LIST_RECORDED_ORIGINS, new ListRecordedOrigins());
    var drains = bus.request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false));
    var origins = bus.request(OriginContract.LIST_ORIGINS, new ListOrigins());
    return Future.all(state, rows, definitions, recorded, drains, origins)
        .map(_ ->
            toMembership(
                state.result(),
                rows.result().rows(),
                definitions.result().rows(),
                recorded.result(),
                drains.result().drains(),
                origins.result().origins()));
  }

  private static PoolMembership toMembership(
      JournalState catalog,
      List<OriginRow> rows,
      List<DefinitionRow> storedDefinitions,
      RecordedOrigins recorded,
      List<Drain> drains,
      List<OriginState> origins) {
    var domains = new HashMap<String, String>();
    origins.forEach(origin -> domains.put(origin.id(), origin.domain()));
    var nodes = new HashMap<String, @Nullable String>();
    if (JournalPlacementPolicy.requiresTwoNodes(origins)) {
      origins.forEach(origin -> nodes.put(origin.id(), origin.attachedNode()));
    }
    var definitions = new HashMap<String, OriginDefined>();
    for (var stored : storedDefinitions) {
      var definition = stored.definition();
      definitions.put(definition.id(), StoredOriginMapper.toStored(stored));
      domains.put(definition.id(), definition.domain());
    }
    // A record needs none of the node's files, so it is preferred.
    recorded
        .origins()
        .forEach((id, origin) -> definitions.put(id, StoredOriginMapper.toStored(origin.row())));
    var members = new ArrayList<PoolMembership.Member>();
    var removed = new ArrayList<String>();
    for (var row : rows) {
      var id = row.originId();
      if (row.state() == OriginLifecycle.REMOVED) {
        removed.add(id);
      } else {
        boolean draining = drains.stream().anyMatch(drain -> drain.originId().equals(id));
        members.add(
            new PoolMembership.Member(
                id,
                row.incarnation(),
                row.path(),
                domains.getOrDefault(id, id),
                draining,
                definitions.get(id),
                nodes.get(id)));
      }
    }
    var activeDomains =
        members.stream()
            .filter(member -> !member.draining() && domains.containsKey(member.id()))
            .map(PoolMembership.Member::domain)
            .toList();
    int copies = JournalPlacementPolicy.targetCopiesForDomains(catalog.maxParity(), activeDomains);
    return new PoolMembership(catalog.seq(), copies, members, removed);
  }

  /// Updates every reachable origin whose copy differs. Origins that fail are left to the next
  /// call.
  ///
  /// @param onError told of each failure on an origin that should have accepted the write
  public Future<Void> publish(PoolMembership membership, Consumer<String> onError) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list ->
            Future.all(
                list.origins().stream()
                    .filter(origin -> origin.owned() && origin.health().isUp())
                    .map(origin ->
                        publish(membership, origin.id())
                            .otherwise(cause -> {
                              LOG.debug(
                                  "Membership file not written origin={}", origin.id(), cause);
                              if (origin.writable()) {
                                onError.accept(
                                    "Cannot write the membership file on %s: %s"
                                        .formatted(
                                            origin.id(), KintsugiException.from(cause).text()));
                              }
                              return new EmptyResponse();
                            }))
                    .toList()))
        .mapEmpty();
  }

  private Future<EmptyResponse> publish(PoolMembership membership, String originId) {
    return env.bus()
        .request(OriginJournalContract.LIST_JOURNAL.at(originId), new ListJournal())
        .compose(files -> {
          var clusterId = files.clusterId();
          var incarnation = files.markerIncarnation();
          if (clusterId == null || incarnation == null || isCurrent(files, membership)) {
            return Future.succeededFuture(new EmptyResponse());
          }
          var bytes = InlineBytes.of(membership.encode(clusterId, keys.current()));
          return env.bus()
              .request(
                  OriginJournalContract.WRITE_MEMBERSHIP.at(originId),
                  new WriteMembership(incarnation, bytes));
        });
  }

  private boolean isCurrent(JournalFiles files, PoolMembership membership) {
    var stored = PoolMembership.decode(files, keys);
    return stored != null
        && stored.seq() <= membership.seq()
        && stored.withSeq(membership.seq()).equals(membership);
  }
}
