package io.kintsugi.metadata.journal;

import io.kintsugi.common.journal.StoredOriginMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListRecordedOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.WriteMembership;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.changelog.OriginChanges.StoredDefinitionRow;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.write.JournalPlacementPolicy;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Derives the [PoolMembership] from the catalog and stores it on the origins.
public final class PoolMembershipStore {
  private static final Logger LOG = LoggerFactory.getLogger(PoolMembershipStore.class);

  /// How long the file on an origin that bills requests is assumed to be as it was left.
  private static final Duration BILLED_RECHECK_INTERVAL = Duration.ofHours(6);

  private final RuntimeEnvironment env;
  private final KeyRing keys;

  /// Has one queue per origin, so that a slow origin delays no other.
  private final KeyedSerialExecutor writes = new KeyedSerialExecutor();

  /// The write that waits for the running one, by origin id. Later requests join it.
  private final Map<String, QueuedWrite> queuedWrites = new HashMap<>();

  /// What the origins that bill requests were last known to store, by origin id.
  private final Map<String, KnownCopy> knownCopies = new HashMap<>();

  private final Map<String, Instant> refusingUntil = new HashMap<>();

  private record KnownCopy(
      PoolMembership membership, String incarnation, int keyId, Instant expires) {}

  private record QueuedWrite(
      PoolMembership membership, long minSeq, Promise<EmptyResponse> written) {}

  public PoolMembershipStore(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  public Future<PoolMembership> loadFromCatalog() {
    var bus = env.bus();
    var state = JournalRequests.catalogState(env);
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var definitions = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    var recorded =
        bus.request(CatalogRegistryContract.LIST_RECORDED_ORIGINS, new ListRecordedOrigins());
    var drains = bus.request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false));
    var origins = JournalRequests.listOrigins(env);
    return Future.all(state, rows, definitions, recorded, drains, origins)
        .map(_ ->
            toMembership(
                state.result(),
                rows.result().rows(),
                definitions.result().rows(),
                recorded.result(),
                drains.result().drains(),
                origins.result()));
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
    var definitions = new HashMap<String, StoredDefinitionRow>();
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
                lastLocation(row, definitions.get(id)),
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
    return new PoolMembership(catalog.seq(), copies, members, removed, /* writers= */ null);
  }

  /// The row keeps the path at which a disk was initialized, but the definition follows its moves.
  private static String lastLocation(OriginRow row, @Nullable StoredDefinitionRow defined) {
    var path = defined == null ? "" : defined.definition().settings().getOrDefault("path", "");
    return row.kind() == OriginKind.LOCAL && path.startsWith("/") ? path : row.path();
  }

  /// Updates every reachable origin whose copy differs. Origins that fail are left to the next
  /// call.
  ///
  /// @param minSeq see [PoolMembership#matches]
  /// @param onError receives each failure on an origin that should have accepted the write
  public Future<Void> publish(PoolMembership membership, long minSeq, Consumer<String> onError) {
    return JournalRequests.listOrigins(env)
        .compose(origins -> publish(membership, minSeq, origins, onError));
  }

  /// Does the same for a caller that has newer states of the origins than their list.
  public Future<Void> publish(
      PoolMembership membership, long minSeq, List<OriginState> origins, Consumer<String> onError) {
    return Future.all(
            origins.stream()
                .filter(origin -> origin.online() && !origin.stalled())
                .filter(origin -> !origin.billsRequests() || !isRefusing(origin))
                .map(origin ->
                    enqueue(membership, minSeq, origin)
                        .otherwise(cause -> {
                          LOG.debug("Membership file not written origin={}", origin.id(), cause);
                          refusingUntil.put(
                              origin.id(), env.monotonicNow().plus(BILLED_RECHECK_INTERVAL));
                          if (origin.writable()) {
                            onError.accept(
                                "Cannot write the membership file on %s: %s"
                                    .formatted(origin.id(), KintsugiException.from(cause).text()));
                          }
                          return new EmptyResponse();
                        }))
                .toList())
        .mapEmpty();
  }

  /// Returns whether an origin that is not writable has failed a write lately.
  private boolean isRefusing(OriginState origin) {
    return !origin.writable()
        && env.monotonicNow().isBefore(refusingUntil.getOrDefault(origin.id(), Instant.MIN));
  }

  private Future<EmptyResponse> enqueue(
      PoolMembership membership, long minSeq, OriginState origin) {
    var originId = origin.id();
    var queued = queuedWrites.get(originId);
    var written = queued == null ? Promise.<EmptyResponse>promise() : queued.written();
    queuedWrites.put(originId, new QueuedWrite(membership, minSeq, written));
    if (queued == null) {
      writes
          .submit(
              originId,
              () -> {
                var latest = Objects.requireNonNull(queuedWrites.remove(originId));
                return write(latest.membership(), latest.minSeq(), origin);
              })
          .onComplete(written);
    }
    return written.future();
  }

  private Future<EmptyResponse> write(PoolMembership membership, long minSeq, OriginState origin) {
    var originId = origin.id();
    var key = keys.current();
    var known = knownCopies.get(originId);
    if (known != null
        && known.incarnation().equals(origin.incarnation())
        && known.keyId() == key.keyId()
        && env.monotonicNow().isBefore(known.expires())
        && membership.matches(known.membership(), minSeq)) {
      return Future.succeededFuture(new EmptyResponse());
    }
    knownCopies.remove(originId);
    return JournalRequests.listFiles(env, originId)
        .compose(files -> {
          var clusterId = files.clusterId();
          var incarnation = files.markerIncarnation();
          if (clusterId == null || incarnation == null) {
            return Future.succeededFuture(new EmptyResponse());
          }
          var stored = PoolMembership.decode(files, keys);
          var file = files.membership();
          if (stored != null
              && file != null
              && JournalRecord.keyIdOf(file.view()) == key.keyId()
              && membership.matches(stored, minSeq)) {
            remember(origin, incarnation, stored, key);
            return Future.succeededFuture(new EmptyResponse());
          }
          var bytes = InlineBytes.of(membership.encode(clusterId, key));
          return env.bus()
              .request(
                  OriginJournalContract.WRITE_MEMBERSHIP.at(originId),
                  new WriteMembership(incarnation, bytes))
              .onSuccess(_ -> remember(origin, incarnation, membership, key));
        });
  }

  private void remember(
      OriginState origin, String incarnation, PoolMembership stored, ClusterKey key) {
    if (origin.billsRequests()) {
      knownCopies.put(
          origin.id(),
          new KnownCopy(
              stored, incarnation, key.keyId(), env.monotonicNow().plus(BILLED_RECHECK_INTERVAL)));
    }
  }
}
