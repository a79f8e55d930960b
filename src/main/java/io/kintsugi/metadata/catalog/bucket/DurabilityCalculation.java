package io.kintsugi.metadata.catalog.bucket;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElseGet;

import io.kintsugi.common.placement.FailureDomains;
import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.AwaitingUpload;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.counter.SegmentPlacement;
import io.kintsugi.metadata.catalog.counter.VerificationRefresh;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Computes one durability report from the counts of versions by placement.
///
/// It reads them in pages of one snapshot, so its memory does not grow with their number. The pages
/// are added off the event loop, one at a time.
final class DurabilityCalculation {
  private static final int PLACEMENTS_PER_PAGE = 5_000;

  /// The seventh column checks that the group of each bucket's oldest version is not lost.
  private static final String BUCKETS =
      """
      SELECT bucket_id, bucket_label(b), k, m, nullif(o.verified, 'infinity'),
             EXISTS (SELECT FROM (%s) s WHERE live AND created < o.verified),
             CASE WHEN o.group_id IS NOT NULL
                   AND (SELECT versions FROM version_count WHERE group_id = o.group_id) IS NULL
                  THEN report_lost_row('version_count') END,
             settings ->> 'storage_class' AS storage_class
        FROM bucket b LEFT JOIN LATERAL (
          SELECT owner_id, verified, oldest_segment, group_id FROM counted_owner
           WHERE bucket_id = b.bucket_id ORDER BY verified LIMIT 1) o ON true
       WHERE name IS NOT NULL OR o.owner_id IS NOT NULL
      """
          .formatted(VerificationRefresh.OLDEST_SEGMENT);

  /// A page ends after `$2` placements, but never within a group of versions.
  private static final String GROUPS =
      """
      SELECT group_id, bucket_id, placement_ids, versions, size_bytes
        FROM (SELECT *, sum(cardinality(placement_ids)) OVER (ORDER BY group_id ROWS UNBOUNDED PRECEDING)
                          - cardinality(placement_ids) AS before
                FROM object_count WHERE group_id > $1 ORDER BY group_id LIMIT $2) page
       WHERE before < $2 ORDER BY group_id
      """;

  private static final String PLACEMENTS =
      """
      SELECT id, coalesce((SELECT placement FROM placement_count WHERE placement_id = id),
                          report_lost_row('placement_count')::text)
        FROM unnest($1::uuid[]) id
      """;

  /// How many losses of each kind some data tolerates, and the unreachable origins that hold it.
  ///
  /// @param shards the spare shards, of which those with one domain label count as one
  /// @param spareShards the spare shards, whatever their labels
  /// @param deferred the shards that are yet to be uploaded
  /// @param uploadable those of them whose origin accepts shards
  /// @param storageClass the class in which it was written
  /// @param assignedClass null if it follows its bucket
  /// @param strayed whether a shard is on an origin of another class than `storageClass`
  private record Redundancy(
      int shards,
      int spareShards,
      int domains,
      int nodes,
      int zones,
      List<String> unreachableOrigins,
      int deferred,
      int uploadable,
      String storageClass,
      @Nullable String assignedClass,
      boolean strayed) {}

  /// Stands for the data of a version without segments.
  private static final Redundancy UNREADABLE =
      new Redundancy(-1, -1, -1, -1, -1, List.of(), 0, 0, StorageClass.STANDARD, null, false);

  private final RuntimeEnvironment env;
  private final List<OriginState> readable;
  private final List<String> readableIds;
  private final List<String> writableIds;
  private final Instant startedAt;
  private final PoolTopology topology;
  private final boolean hasSeveralDomains;
  private final boolean allFlush;
  private final @Nullable LossTolerance byLabel;
  private final @Nullable LossTolerance byDomain;
  private final @Nullable LossTolerance byNode;
  private final @Nullable LossTolerance byZone;
  private final Map<Integer, BucketTotals> totalsByBucket = new HashMap<>();
  private final @Nullable String[] incarnations;
  private final Set<String> unreachableIds = new HashSet<>();
  private final Promise<DurabilityReport> report = Promise.promise();
  private UUID lastGroupId = new UUID(0, 0);
  private boolean replaced;
  private final List<OriginState> pool;
  private StorageClasses classes = StorageClasses.NONE;
  private final Map<String, String> classByOrigin = new HashMap<>();
  private final Map<String, PoolTopology> topologyByClass = new HashMap<>();

  /// @param pool all origins, including those that are down
  DurabilityCalculation(
      RuntimeEnvironment env, List<OriginState> pool, List<OriginState> readable) {
    this.env = env;
    this.pool = pool;
    this.readable = readable;
    startedAt = env.clock().instant();
    readableIds = readable.stream().map(OriginState::id).toList();
    writableIds = readable.stream().filter(OriginRank::acceptsShards).map(OriginState::id).toList();
    incarnations = new String[readable.size()];
    topology = PoolTopology.of(pool);
    var domains = FailureDomains.assumingWorst(pool);
    hasSeveralDomains =
        topology.countFailureDomains() > 1
            && domains.countDistinct(pool.stream().map(OriginState::id).toList()) > 1;
    allFlush = readable.stream().allMatch(OriginState::canFlush);
    byLabel = groupIfShared(readable.stream().map(OriginState::domain).toList());
    byDomain = groupIfShared(readable.stream().map(domains::nameOf).toList());
    byNode = groupBy(pool, OriginState::node);
    byZone = groupBy(pool, OriginState::zone);
  }

  private static @Nullable LossTolerance groupIfShared(List<String> groups) {
    return Set.copyOf(groups).size() == groups.size() ? null : new LossTolerance(groups);
  }

  /// Returns null unless the pool's disks are in several nodes or zones. A shared or unlabelled
  /// origin counts as one of its own.
  private @Nullable LossTolerance groupBy(
      List<OriginState> pool, Function<OriginState, @Nullable String> labelOf) {
    Function<OriginState, Optional<String>> groupOf =
        origin ->
            origin.attachedNode() == null
                ? Optional.empty()
                : Optional.ofNullable(labelOf.apply(origin));
    if (pool.stream().map(groupOf).flatMap(Optional::stream).distinct().count() < 2) {
      return null;
    }
    return new LossTolerance(
        readable.stream().map(origin -> groupOf.apply(origin).orElse(ownGroup(origin))).toList());
  }

  private String ownGroup(OriginState origin) {
    return origin.attachedNode() == null
        ? "domain " + topology.failureDomains().nameOf(origin)
        : "node " + origin.node();
  }

  Future<DurabilityReport> start(CounterUpdater counters) {
    counters
        .read(this::calculate)
        .onSuccess(result -> {
          if (!replaced) {
            report.tryComplete(result);
          }
        })
        .onFailure(report::tryFail);
    return report.future();
  }

  /// Starts afresh, because the transaction may be a retry.
  private Future<DurabilityReport> calculate(SqlConnection tx) {
    totalsByBucket.clear();
    lastGroupId = new UUID(0, 0);
    var buckets = Database.run(tx, BUCKETS);
    var origins =
        Database.run(
            tx,
            "SELECT origin_id, incarnation, state = 'ready' FROM origin WHERE state <> 'removed'");
    var defined = StorageClassRepository.load(tx);
    return Future.all(buckets, origins, defined)
        .compose(_ ->
            env.compute(() -> {
              classes = defined.result();
              classByOrigin.clear();
              for (var row : buckets.result()) {
                totalsByBucket.put(row.getInteger(0), new BucketTotals(row));
              }
              origins.result().forEach(this::addOrigin);
              return true;
            }))
        .compose(_ -> SequentialFutures.repeat(() -> addNextPage(tx)))
        .compose(_ -> env.compute(this::toReport));
  }

  /// Stops reading and responds with another report instead.
  void replaceWith(Future<DurabilityReport> newer) {
    replaced = true;
    newer.onSuccess(report::tryComplete).onFailure(report::tryFail);
  }

  private void addOrigin(Row row) {
    int position = readableIds.indexOf(row.getString(0));
    if (position < 0) {
      unreachableIds.add(row.getString(0));
    } else if (row.getBoolean(2)) {
      incarnations[position] = row.getString(1);
    }
  }

  /// Returns whether there may be another page.
  private Future<Boolean> addNextPage(SqlConnection tx) {
    return Database.run(tx, GROUPS, lastGroupId, (long) PLACEMENTS_PER_PAGE)
        .compose(groups -> {
          if (groups.size() == 0 || replaced) {
            return Future.succeededFuture(false);
          }
          var ids = new HashSet<UUID>();
          groups.forEach(group -> ids.addAll(List.of(group.getArrayOfUUIDs("placement_ids"))));
          return Database.run(tx, PLACEMENTS, (Object) ids.toArray(UUID[]::new))
              .compose(placements ->
                  env.compute(() -> {
                    addGroups(groups, placements);
                    return true;
                  }));
        });
  }

  private void addGroups(RowSet<Row> groups, RowSet<Row> placements) {
    var byPlacement = new HashMap<UUID, Redundancy>();
    for (var row : placements) {
      byPlacement.put(row.getUUID(0), evaluate(SegmentPlacement.parse(row.getString(1))));
    }
    for (var group : groups) {
      lastGroupId = group.getUUID("group_id");
      var totals = totalsByBucket.get(group.getInteger("bucket_id"));
      if (totals != null) {
        var segments =
            Stream.of(group.getArrayOfUUIDs("placement_ids"))
                .map(id -> byPlacement.getOrDefault(id, UNREADABLE))
                .toList();
        totals.add(group, segments.isEmpty() ? List.of(UNREADABLE) : segments);
      }
    }
  }

  private Redundancy evaluate(SegmentPlacement placement) {
    var usable = IntStream.builder();
    var unreachable = new ArrayList<String>();
    for (int shard = 0; shard < placement.shards().size(); shard++) {
      for (var copy : placement.shards().get(shard)) {
        if (copy.damaged()) {
          continue;
        }
        int origin = readableIds.indexOf(copy.originId());
        if (origin >= 0 && copy.incarnation().equals(incarnations[origin])) {
          usable.add(origin * LossTolerance.MAX_SHARDS + shard);
        } else if (unreachableIds.contains(copy.originId())) {
          unreachable.add(copy.originId());
        }
      }
    }
    var copies = usable.build().toArray();
    int k = placement.dataShards();
    var flushed =
        allFlush
            ? copies
            : IntStream.of(copies)
                .filter(copy -> readable.get(copy / LossTolerance.MAX_SHARDS).canFlush())
                .toArray();
    int shards = countLosses(byLabel, k, copies);
    // Shards that were not flushed keep the data readable, but survive nothing.
    int least = Math.min(0, shards);
    var holder =
        classes.find(placement.storageClass()) == null
            ? StorageClass.STANDARD
            : placement.storageClass();
    return new Redundancy(
        shards,
        byLabel == null ? shards : LossTolerance.spareShards(k, copies),
        Math.max(least, countLosses(byDomain, k, flushed)),
        Math.max(least, countLosses(byNode, k, flushed)),
        Math.max(least, countLosses(byZone, k, flushed)),
        unreachable,
        placement.deferredOriginIds().size(),
        (int) placement.deferredOriginIds().stream().filter(writableIds::contains).count(),
        holder,
        placement.assignedClass(),
        !classes.isEmpty() && hasStrayed(placement, holder));
  }

  /// A shard that has a copy in the class is in place.
  private boolean hasStrayed(SegmentPlacement placement, String holder) {
    return placement.shards().stream()
        .anyMatch(copies ->
            copies.stream()
                .noneMatch(copy ->
                    holder.equals(
                        classByOrigin.computeIfAbsent(copy.originId(), classes::classOfOrigin))));
  }

  private PoolTopology topologyOf(String storageClass) {
    return classes.isEmpty()
        ? topology
        : topologyByClass.computeIfAbsent(
            storageClass, name -> PoolTopology.of(StorageClasses.originsOf(name, pool)));
  }

  /// @param groups null if every origin fails alone
  private static int countLosses(@Nullable LossTolerance groups, int k, int[] copies) {
    return groups == null
        ? LossTolerance.spareShards(k, copies)
        : groups.toleratedLosses(k, copies);
  }

  private DurabilityReport toReport() {
    var buckets =
        totalsByBucket.values().stream()
            .map(BucketTotals::toDurability)
            .sorted(Comparator.comparing(BucketDurability::bucket))
            .toList();
    return new DurabilityReport(
        buckets,
        buckets.stream().mapToLong(BucketDurability::objects).sum(),
        buckets.stream().mapToLong(BucketDurability::bytes).sum(),
        startedAt);
  }

  private static final class ShareTotals {
    long objects;
    long bytes;
    long reducedObjects;
    long objectsWithoutParity;
    int domainLosses = Integer.MAX_VALUE;
    long waitingObjects;
    long waitingBytes;
  }

  private final class BucketTotals {
    final String name;
    final String storageClass;
    final ErasureLayout ownLayout;
    final Map<String, ShareTotals> shares = new TreeMap<>();
    final ErasureLayout layout;
    final @Nullable Instant oldestVerified;
    final boolean oldestIsVerified;
    final Map<Integer, Long> objectsByRedundancy = new HashMap<>();
    final Set<String> unreachableOrigins = new TreeSet<>();
    long objects;
    long bytes;
    AwaitingUpload awaitingUpload = AwaitingUpload.NONE;
    long concentratedObjects;
    int domainLosses = Integer.MAX_VALUE;
    int nodeLosses = Integer.MAX_VALUE;
    int zoneLosses = Integer.MAX_VALUE;

    BucketTotals(Row bucket) {
      name = requireNonNull(bucket.getString(1));
      ownLayout = new ErasureLayout(bucket.getInteger(2), bucket.getInteger(3));
      var chosen = bucket.getString("storage_class");
      var defined = chosen == null ? null : classes.find(chosen);
      storageClass = defined == null ? classes.defaultClass() : defined.name();
      layout = layoutIn(storageClass);
      var verified = bucket.getOffsetDateTime(4);
      oldestVerified = verified == null ? null : verified.toInstant();
      oldestIsVerified = bucket.getBoolean(5);
    }

    /// Adds a group of versions, each of which has segments with all of these redundancies.
    void add(Row group, List<Redundancy> segments) {
      int spareShards = Integer.MAX_VALUE;
      int domains = Integer.MAX_VALUE;
      for (var segment : segments) {
        spareShards = Math.min(spareShards, segment.shards());
        domains = Math.min(domains, segment.domains());
        nodeLosses = Math.min(nodeLosses, segment.nodes());
        zoneLosses = Math.min(zoneLosses, segment.zones());
        unreachableOrigins.addAll(segment.unreachableOrigins());
      }
      long versions = group.getLong("versions");
      objects += versions;
      bytes += group.getLong("size_bytes");
      objectsByRedundancy.merge(Math.max(-1, spareShards), versions, Long::sum);
      domainLosses = Math.min(domainLosses, domains);
      boolean hasSpare = segments.stream().allMatch(segment -> segment.spareShards() > 0);
      concentratedObjects += hasSeveralDomains && hasSpare && domains == 0 ? versions : 0;
      if (!classes.isEmpty()) {
        addToShares(versions, group.getLong("size_bytes"), segments, spareShards);
      }
      if (segments.stream().anyMatch(segment -> segment.deferred() > 0)) {
        boolean onlyDeferred =
            spareShards >= 0
                && isReduced(segments)
                && segments.stream().allMatch(s -> s.shards() + s.uploadable() >= parityOf(s));
        awaitingUpload =
            new AwaitingUpload(
                awaitingUpload.objects() + versions,
                awaitingUpload.bytes() + group.getLong("size_bytes"),
                awaitingUpload.otherwiseIntact() + (onlyDeferred ? versions : 0));
      }
    }

    /// Data that has not moved yet is judged by the layout of the class that holds it.
    private boolean isReduced(List<Redundancy> segments) {
      return segments.stream().anyMatch(segment -> segment.shards() < parityOf(segment));
    }

    private int parityOf(Redundancy segment) {
      return layoutIn(segment.storageClass()).m();
    }

    private ErasureLayout layoutIn(String className) {
      var defined = classes.isEmpty() ? null : classes.find(className);
      return defined == null ? ownLayout : defined.layout();
    }

    /// Follows [StorageClasses#target].
    private String targetOf(@Nullable String assigned) {
      var resolved = assigned == null ? null : classes.resolve(assigned);
      return resolved == null ? storageClass : resolved;
    }

    private void addToShares(
        long versions, long sizeBytes, List<Redundancy> segments, int spareShards) {
      var target = targetOf(segments.getFirst().assignedClass());
      var holder = target;
      boolean waits = false;
      for (var segment : segments) {
        var share = shareOf(segment.storageClass());
        share.domainLosses = Math.min(share.domainLosses, segment.domains());
        holder = segment.storageClass().equals(target) ? holder : segment.storageClass();
        waits |= segment.strayed() || !holder.equals(target);
      }
      var held = shareOf(holder);
      held.objects += versions;
      held.bytes += sizeBytes;
      boolean reduced = isReduced(segments);
      held.reducedObjects += reduced ? versions : 0;
      held.objectsWithoutParity += spareShards == 0 && !reduced ? versions : 0;
      if (waits) {
        shareOf(target).waitingObjects += versions;
        shareOf(target).waitingBytes += sizeBytes;
      }
    }

    private ShareTotals shareOf(String className) {
      return shares.computeIfAbsent(className, _ -> new ShareTotals());
    }

    private ClassShare toShare(String className, ShareTotals share) {
      return new ClassShare(
          className,
          layoutIn(className),
          share.objects,
          share.bytes,
          share.reducedObjects,
          share.objectsWithoutParity,
          reported(share.domainLosses),
          share.waitingObjects,
          share.waitingBytes);
    }

    BucketDurability toDurability() {
      var histogram = new HashMap<String, Long>();
      objectsByRedundancy.forEach((spare, count) -> histogram.put(spare.toString(), count));
      return new BucketDurability(
          name,
          layout,
          objects,
          bytes,
          requireNonNullElseGet(
              reported(domainLosses), () -> topologyOf(storageClass).countSurvivedLosses(layout)),
          histogram,
          oldestVerified,
          oldestIsVerified,
          List.copyOf(unreachableOrigins),
          byNode == null ? null : reported(nodeLosses),
          byZone == null ? null : reported(zoneLosses),
          awaitingUpload,
          concentratedObjects,
          shares.entrySet().stream().map(each -> toShare(each.getKey(), each.getValue())).toList());
    }

    private static @Nullable Integer reported(int losses) {
      return losses == Integer.MAX_VALUE ? null : (Integer) Math.max(-1, losses);
    }
  }
}
