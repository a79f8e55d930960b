package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.core.stream.StreamTicket;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Bus API for shard origins: state, placement, and reading, writing and verifying shards.
///
/// Shard, pack and partition calls are addressed to one origin with `at(originId)`. They fail with
/// UNAVAILABLE if the origin's marker is not verified or the request names another incarnation.
public final class OriginContract {
  public static final Topic<OriginState> ORIGIN_CHANGED =
      new Topic<>("origin.event.origin-changed.v1", OriginState.class).local();

  /// Published, at most once a second, when a placement gets too few origins for lack of space.
  public static final Topic<SpaceExhausted> SPACE_EXHAUSTED =
      new Topic<>("origin.event.space-exhausted.v1", SpaceExhausted.class);

  /// Prompts the other nodes to read the origin directory before their next heartbeat.
  public static final Topic<DirectoryChanged> DIRECTORY_CHANGED =
      new Topic<>("origin.event.directory-changed.v1", DirectoryChanged.class);

  /// A server has refused a credential, or has accepted it again.
  public static final Topic<LoginAttempted> LOGIN_ATTEMPTED =
      new Topic<>("origin.event.login-attempted.v1", LoginAttempted.class);

  /// Published by watched origins. Events are hints: they can be stale or lost.
  public static final Topic<FilesChanged> FILES_CHANGED =
      new Topic<>("origin.event.files-changed.v1", FilesChanged.class);

  public static final RpcMethod<ListOrigins, Origins> LIST_ORIGINS =
      new RpcMethod<>("origin.call.list-origins.v1", ListOrigins.class, Origins.class);
  public static final RpcMethod<CheckOrigin, OriginState> CHECK_ORIGIN =
      new RpcMethod<>("origin.call.check-origin.v1", CheckOrigin.class, OriginState.class);

  /// Probes a shard origin and inspects its disk. Addressed with `at(originId)`.
  public static final RpcMethod<CheckOrigin, DeviceCheck> CHECK_DEVICE =
      new RpcMethod<>("origin.call.check-device.v1", CheckOrigin.class, DeviceCheck.class);

  /// Reports that a write waits for an origin although other origins have done their share.
  /// Responds once the origin has made progress or counts as stalled. Addressed with
  /// `at(originId)`.
  public static final RpcMethod<CheckOrigin, StallVerdict> CHECK_STALL =
      new RpcMethod<>("origin.call.check-stall.v1", CheckOrigin.class, StallVerdict.class);

  /// Initializes a blank origin with a new incarnation. Its previous shards then count as missing.
  /// Also enables the origin, and ends the drain and the health override of the old disk.
  public static final RpcMethod<ReplaceOrigin, OriginState> REPLACE_ORIGIN =
      new RpcMethod<>(
          "origin.call.replace-origin.v1", ReplaceOrigin.class, OriginState.class, 310_000);

  public static final RpcMethod<PlacementRequest, Placement> PLACE_SHARDS =
      new RpcMethod<>("origin.call.place-shards.v1", PlacementRequest.class, Placement.class);

  /// Writes one shard file and responds once it is durable. The call lasts as long as its stream,
  /// so callers must not use a fixed timeout.
  public static final RpcMethod<WriteShard, ShardWritten> WRITE_SHARD =
      new RpcMethod<>("origin.call.write-shard.v1", WriteShard.class, ShardWritten.class);

  /// Writes small shards of any segments and responds once they are durable. Each record succeeds
  /// or fails independently.
  public static final RpcMethod<WriteRecords, RecordsWritten> WRITE_RECORDS =
      new RpcMethod<>("origin.call.write-records.v1", WriteRecords.class, RecordsWritten.class);

  /// Reads complete small shards from packs.
  public static final RpcMethod<ReadRecords, RecordsRead> READ_RECORDS =
      new RpcMethod<>("origin.call.read-records.v1", ReadRecords.class, RecordsRead.class);

  /// Responds once the shard is open. The data follows on the ticket's stream.
  public static final RpcMethod<ReadShard, ShardOpened> READ_SHARD =
      new RpcMethod<>("origin.call.read-shard.v1", ReadShard.class, ShardOpened.class);

  /// Reads a few MiB of a shard into the page cache of its node. Responds once they are there, or
  /// when it is not worth waiting because the disk is slow. It reports no damage.
  public static final RpcMethod<PrefetchShard, ShardPrefetched> PREFETCH_SHARD =
      new RpcMethod<>("origin.call.prefetch-shard.v1", PrefetchShard.class, ShardPrefetched.class);

  /// Reads and verifies blocks of one stripe, if this node's page cache holds all of them or its
  /// disks load them quickly. It reports no damage: after a miss, the caller uses [#READ_SHARD].
  public static final RpcMethod<ReadCachedStripe, CachedStripe> READ_CACHED_STRIPE =
      new RpcMethod<>(
              "origin.call.read-cached-stripe.v1", ReadCachedStripe.class, CachedStripe.class, 250)
          .sameLoopFirst();

  /// Verifies one shard. Used by read-back checks and heals.
  public static final RpcMethod<VerifyShard, ShardFinding> VERIFY_SHARD =
      new RpcMethod<>(
          "origin.call.verify-shard.v1", VerifyShard.class, ShardFinding.class, 3_600_000);

  /// Responds when the origin's rate for background work allows a heal to transfer the bytes.
  public static final RpcMethod<AcquireBandwidth, EmptyResponse> ACQUIRE_BANDWIDTH =
      new RpcMethod<>(
          "origin.call.acquire-bandwidth.v1", AcquireBandwidth.class, EmptyResponse.class, 120_000);

  /// Tells what the origin has measured about its device. Does no I/O.
  public static final RpcMethod<GetDeviceKind, DeviceKind> GET_DEVICE_KIND =
      new RpcMethod<>("origin.call.get-device-kind.v1", GetDeviceKind.class, DeviceKind.class);

  /// Lists the existing partitions in ascending order.
  public static final RpcMethod<ListPartitions, Partitions> LIST_PARTITIONS =
      new RpcMethod<>("origin.call.list-partitions.v1", ListPartitions.class, Partitions.class);

  /// Lists the existing packs, ordered by name.
  public static final RpcMethod<ListPacks, Packs> LIST_PACKS =
      new RpcMethod<>("origin.call.list-packs.v1", ListPacks.class, Packs.class);

  /// Stops accepting packed shards and closes their write session, as a stop of the origin does.
  public static final RpcMethod<ClosePacks, EmptyResponse> CLOSE_PACKS =
      new RpcMethod<>("origin.call.close-packs.v1", ClosePacks.class, EmptyResponse.class);

  /// Lists one page of the shards in a pack. Only headers are checked, so a listed shard may still
  /// be corrupt.
  public static final RpcMethod<ListPackedShards, PackedShards> LIST_PACKED_SHARDS =
      new RpcMethod<>(
          "origin.call.list-packed-shards.v1", ListPackedShards.class, PackedShards.class, 30_000);

  /// Verifies the shards that the caller expects in one pack.
  public static final RpcMethod<VerifyRecords, RecordFindings> VERIFY_RECORDS =
      new RpcMethod<>(
          "origin.call.verify-records.v1", VerifyRecords.class, RecordFindings.class, 120_000);

  /// Verifies every shard file in one partition and responds when verification starts. The ticket's
  /// stream carries one JSON [ShardFinding] per line, ordered by name, and then a
  /// [PartitionSummary]. Spaces are sent as keepalives.
  public static final RpcMethod<VerifyPartition, EmptyResponse> VERIFY_PARTITION =
      new RpcMethod<>(
          "origin.call.verify-partition.v1", VerifyPartition.class, EmptyResponse.class);

  /// A debounced batch of shard files that another process changed.
  ///
  /// @param changed files that were created or modified
  /// @param overflowed directories for which events were lost
  public record FilesChanged(
      String originId,
      String incarnation,
      List<String> changed,
      List<String> deleted,
      List<String> overflowed) {
    public FilesChanged {
      changed = List.copyOf(changed);
      deleted = List.copyOf(deleted);
      overflowed = List.copyOf(overflowed);
    }
  }

  /// A change in the origin directory.
  ///
  /// @param reconfigured whether definitions or drains changed, and not only states
  public record DirectoryChanged(String node, boolean reconfigured) {}

  public record ListOrigins() {}

  public record Origins(List<OriginState> origins) {
    public Origins {
      origins = List.copyOf(origins);
    }

    public Map<String, OriginState> byId() {
      var byId = new TreeMap<String, OriginState>();
      origins.forEach(origin -> byId.put(origin.id(), origin));
      return byId;
    }
  }

  /// The current state of an origin.
  ///
  /// @param marker the result of the ownership check; only an owned origin may be written
  /// @param incarnation 16 hex digits, or null before the first marker is written
  /// @param domain the operator's label, by default the id; no two shards of a segment share one
  /// @param reason a human-readable explanation if the origin is not healthy
  /// @param safeModeReason why shard writes and deletions are blocked, or null if they are not
  /// @param flags any of the constants of this record
  /// @param device the device that stores a shard origin, or null if unknown
  /// @param node the node that hosts the origin, or null if there is none
  /// @param zone the zone label of that node, or null
  /// @param remoteOverride the operator's choice for [#remote], or null for the default of the kind
  /// @param hardware the disks, server or bucket whose loss takes the origin with it, as last known
  ///   and as `OriginHardware` lists them; null if unknown
  /// @param storageClass the class that the origin belongs to
  public record OriginState(
      String id,
      OriginKind kind,
      String path,
      String domain,
      int priority,
      HealthStatus health,
      MarkerState marker,
      @Nullable String incarnation,
      boolean writable,
      long totalBytes,
      long freeBytes,
      long freeInodes,
      double latencyP50Millis,
      double latencyP99Millis,
      int consecutiveFailures,
      Instant lastCheck,
      @Nullable String reason,
      @Nullable String safeModeReason,
      List<String> flags,
      @Nullable String device,
      @Nullable String node,
      @Nullable String zone,
      @Nullable Boolean remoteOverride,
      boolean encrypted,
      @Nullable String hardware,
      String storageClass) {
    public static final String HUNG = "hung";
    public static final String FULL = "full";
    public static final String READ_ONLY = "read-only";
    public static final String MISCONFIGURED = "misconfigured";
    public static final String DRAINING = "draining";
    public static final String DISABLED = "disabled";

    /// The server has refused the credentials, and logins are paused.
    public static final String CREDENTIAL_REFUSED = "credential-refused";

    /// SMART data or kernel error counters indicate that the disk is failing.
    public static final String DEVICE_FAILING = "device-failing";

    /// Scans and repairs have used up this month's [TrafficBudget].
    public static final String BUDGET_EXHAUSTED = "budget-exhausted";

    /// Writes make no progress. The origin gets new shards only if a write has no other choice.
    public static final String STALLED = "stalled";

    /// The marker has an earlier version of the key ring.
    public static final String KEYS_OUTDATED = "keys-outdated";

    /// The server keeps deleted files or expires live ones, or does not reveal whether it does.
    public static final String RETENTION_CONFLICT = "retention-conflict";

    /// The server cannot flush files, so its shards may not survive a power loss.
    public static final String CANNOT_FLUSH = "cannot-flush";

    public OriginState {
      flags = List.copyOf(flags);
      // A stored report of an earlier release lacks it.
      storageClass = Objects.requireNonNullElse(storageClass, StorageClass.STANDARD);
      // Holds for the reports of other nodes too.
      if (health == HealthStatus.HEALTHY && marker != MarkerState.OURS) {
        health = HealthStatus.UNKNOWN;
      }
    }

    /// Creates the state of an origin in the class STANDARD.
    public OriginState(
        String id,
        OriginKind kind,
        String path,
        String domain,
        int priority,
        HealthStatus health,
        MarkerState marker,
        @Nullable String incarnation,
        boolean writable,
        long totalBytes,
        long freeBytes,
        long freeInodes,
        double latencyP50Millis,
        double latencyP99Millis,
        int consecutiveFailures,
        Instant lastCheck,
        @Nullable String reason,
        @Nullable String safeModeReason,
        List<String> flags,
        @Nullable String device,
        @Nullable String node,
        @Nullable String zone,
        @Nullable Boolean remoteOverride,
        boolean encrypted,
        @Nullable String hardware) {
      this(
          id,
          kind,
          path,
          domain,
          priority,
          health,
          marker,
          incarnation,
          writable,
          totalBytes,
          freeBytes,
          freeInodes,
          latencyP50Millis,
          latencyP99Millis,
          consecutiveFailures,
          lastCheck,
          reason,
          safeModeReason,
          flags,
          device,
          node,
          zone,
          remoteOverride,
          encrypted,
          hardware,
          StorageClass.STANDARD);
    }

    /// Creates the state of an origin whose hardware is unknown.
    public OriginState(
        String id,
        OriginKind kind,
        String path,
        String domain,
        int priority,
        HealthStatus health,
        MarkerState marker,
        @Nullable String incarnation,
        boolean writable,
        long totalBytes,
        long freeBytes,
        long freeInodes,
        double latencyP50Millis,
        double latencyP99Millis,
        int consecutiveFailures,
        Instant lastCheck,
        @Nullable String reason,
        @Nullable String safeModeReason,
        List<String> flags,
        @Nullable String device,
        @Nullable String node,
        @Nullable String zone,
        @Nullable Boolean remoteOverride,
        boolean encrypted) {
      this(
          id,
          kind,
          path,
          domain,
          priority,
          health,
          marker,
          incarnation,
          writable,
          totalBytes,
          freeBytes,
          freeInodes,
          latencyP50Millis,
          latencyP99Millis,
          consecutiveFailures,
          lastCheck,
          reason,
          safeModeReason,
          flags,
          device,
          node,
          zone,
          remoteOverride,
          encrypted,
          null);
    }

    /// Returns the state that a healthy origin would have, for plans.
    public static OriginState planned(
        String id, OriginKind kind, String path, String domain, long sizeBytes, long usedBytes) {
      return new OriginState(
          id,
          kind,
          path,
          domain,
          OriginDefinition.DEFAULT_PRIORITY,
          HealthStatus.HEALTHY,
          MarkerState.OURS,
          "",
          true,
          sizeBytes,
          sizeBytes - usedBytes,
          -1,
          0,
          0,
          0,
          Instant.EPOCH,
          null,
          null,
          List.of(),
          null,
          null,
          null,
          null,
          false);
    }

    public OriginState withHost(@Nullable String newNode, @Nullable String newZone) {
      return locate(newNode, newZone, hardware, storageClass);
    }

    public OriginState withHardware(@Nullable String newHardware) {
      return locate(node, zone, newHardware, storageClass);
    }

    public OriginState withStorageClass(String newClass) {
      return newClass.equals(storageClass) ? this : locate(node, zone, hardware, newClass);
    }

    private OriginState locate(
        @Nullable String newNode,
        @Nullable String newZone,
        @Nullable String newHardware,
        String newClass) {
      return new OriginState(
          id,
          kind,
          path,
          domain,
          priority,
          health,
          marker,
          incarnation,
          writable,
          totalBytes,
          freeBytes,
          freeInodes,
          latencyP50Millis,
          latencyP99Millis,
          consecutiveFailures,
          lastCheck,
          reason,
          safeModeReason,
          flags,
          device,
          newNode,
          newZone,
          remoteOverride,
          encrypted,
          newHardware,
          newClass);
    }

    /// Returns whether the origin is slow or metered, so that traffic to it is to be avoided.
    public boolean remote() {
      return remoteOverride == null ? kind.isRemoteByDefault() : remoteOverride;
    }

    /// Returns whether each request is assumed to cost money.
    public boolean billsRequests() {
      return kind == OriginKind.S3 && remote();
    }

    /// Returns the node whose loss takes this origin with it, or null for a shared origin.
    public @Nullable String attachedNode() {
      return kind.isShared() ? null : node;
    }

    public boolean deviceFailing() {
      return flags.contains(DEVICE_FAILING);
    }

    public boolean budgetExhausted() {
      return flags.contains(BUDGET_EXHAUSTED);
    }

    public boolean canFlush() {
      return !flags.contains(CANNOT_FLUSH);
    }

    public boolean stalled() {
      return flags.contains(STALLED);
    }

    /// Returns whether the origin passed its ownership check.
    public boolean owned() {
      return marker == MarkerState.OURS;
    }

    /// Capacity is unknown before the first probe, and some backends never report it.
    public boolean reportsCapacity() {
      return totalBytes > 0 && totalBytes < Long.MAX_VALUE;
    }

    public boolean hasCurrentKeys() {
      return online() && !flags.contains(KEYS_OUTDATED);
    }

    /// Returns whether the origin is owned and known to respond.
    public boolean online() {
      return owned() && health.isUp();
    }
  }

  public record SpaceExhausted() {}

  /// The outcome of a login that matters to the other nodes.
  ///
  /// @param fingerprint a keyed hash of the server, the user and the secret
  /// @param refusal the server's reason, or null if it accepted the credential
  public record LoginAttempted(String node, String fingerprint, @Nullable String refusal) {}

  /// Names the origin to check.
  ///
  /// @param byOperator whether a refused credential may be tried before its pause has ended, and
  ///   the server's retention settings are checked too
  public record CheckOrigin(String originId, boolean byOperator) {
    public CheckOrigin(String originId) {
      this(originId, false);
    }
  }

  public record StallVerdict(boolean stalled) {}

  public record ReplaceOrigin(String originId, AcceptedRisks accepted) {
    public ReplaceOrigin(String originId) {
      this(originId, AcceptedRisks.NONE);
    }
  }

  /// Requests writable origins in distinct failure domains for `count` shards.
  ///
  /// @param avoid origins to exclude, because they hold a shard of the segment or have just failed
  /// @param strategy the placement strategy, or null for the pool's default
  /// @param shardBytes the free space that each shard needs
  /// @param seed differs per segment, so that parity shards are spread evenly
  /// @param sizeBytes the shard size for size-based placement, or null to use `shardBytes`
  /// @param repair true for heals and moves, which ignore the pool's minimum of healthy origins
  /// @param groupLimit limits the shards per placement group; null for no limit
  /// @param storageClass the class whose origins are used; null for those of all classes
  public record PlacementRequest(
      int count,
      List<String> avoid,
      @Nullable PlacementStrategy strategy,
      long shardBytes,
      long seed,
      @Nullable Long sizeBytes,
      @Nullable Boolean repair,
      @Nullable GroupLimit groupLimit,
      @Nullable String storageClass) {
    public PlacementRequest {
      avoid = List.copyOf(avoid);
    }

    public PlacementRequest withGroupLimit(GroupLimit limit) {
      return new PlacementRequest(
          count, avoid, strategy, shardBytes, seed, sizeBytes, repair, limit, storageClass);
    }

    public PlacementRequest withStorageClass(@Nullable String name) {
      return new PlacementRequest(
          count, avoid, strategy, shardBytes, seed, sizeBytes, repair, groupLimit, name);
    }

    /// Creates a request for the origins of all classes.
    public PlacementRequest(
        int count,
        List<String> avoid,
        @Nullable PlacementStrategy strategy,
        long shardBytes,
        long seed,
        @Nullable Long sizeBytes,
        @Nullable Boolean repair,
        @Nullable GroupLimit groupLimit) {
      this(count, avoid, strategy, shardBytes, seed, sizeBytes, repair, groupLimit, null);
    }

    /// Creates a request for newly written shards.
    public PlacementRequest(
        int count,
        List<String> avoid,
        @Nullable PlacementStrategy strategy,
        long shardBytes,
        long seed) {
      this(count, avoid, strategy, shardBytes, seed, null, null, null);
    }
  }

  /// Limits the shards of a segment in one placement group: a node, a zone, or origins that share a
  /// disk or server.
  ///
  /// @param parity the segment's `m`, which is the limit; 0 for none
  /// @param holders the origins that keep a shard of the segment
  /// @param strict false to exceed the limit rather than leave a shard without an origin
  public record GroupLimit(int parity, List<String> holders, boolean strict) {
    public GroupLimit {
      holders = List.copyOf(holders);
    }

    public static GroupLimit ofNewSegment(int parity) {
      return new GroupLimit(parity, List.of(), true);
    }
  }

  /// The origins chosen for a segment.
  ///
  /// @param origins in shard order; fewer than requested if too few are writable
  /// @param poolSize the number of configured shard origins
  /// @param fullDomains the number of failure domains skipped only for lack of space, or null if
  ///   unknown
  /// @param requiredAcks with the Replicated strategy, how many copies must become and remain
  ///   durable; null if the layout decides
  /// @param withStalled the choice if stalled origins may be used too; null unless some were
  ///   skipped and too few others remain
  /// @param fullOrigins the origins skipped for lack of space; null if there are none
  public record Placement(
      List<OriginRef> origins,
      int poolSize,
      @Nullable Integer fullDomains,
      @Nullable Integer requiredAcks,
      @Nullable List<OriginRef> withStalled,
      @Nullable List<String> fullOrigins) {
    public Placement {
      origins = List.copyOf(origins);
      withStalled = withStalled == null ? null : List.copyOf(withStalled);
      fullOrigins = fullOrigins == null ? null : List.copyOf(fullOrigins);
    }
  }

  /// A chosen origin.
  ///
  /// @param group the placement group whose loss the segment must survive; null if there are none
  /// @param remote whether the origin is slow or metered; null means false
  public record OriginRef(
      String originId, String incarnation, @Nullable String group, @Nullable Boolean remote) {

    public OriginRef(String originId, String incarnation) {
      this(originId, incarnation, null, null);
    }
  }

  /// Creates a shard file from a stream of its header area, blocks and footer.
  ///
  /// Fails with CONFLICT if the name exists, STORAGE_ERROR if the origin is full and UNAVAILABLE if
  /// it is not writable. A failed write leaves at most an orphan file.
  ///
  /// @param name `objects/<partition>/<write id>.<index>.<attempt id>`
  /// @param flushGroup the writes in progress that have the same value wait for each other and are
  ///   flushed once; null for none
  public record WriteShard(
      String name,
      String incarnation,
      long sizeBytes,
      StreamOffer body,
      IoClass ioClass,
      @Nullable String flushGroup) {}

  public record ShardWritten(long sizeBytes) {}

  /// A batch of small shards, at most 4 MiB in total.
  public record WriteRecords(String incarnation, List<ShardRecord> records, IoClass ioClass) {
    public WriteRecords(String incarnation, List<ShardRecord> records) {
      this(incarnation, records, IoClass.CLIENT);
    }

    public WriteRecords {
      records = List.copyOf(records);
    }
  }

  /// A complete small shard: a 128-byte header, blocks and footer without padding.
  ///
  /// @param name the path to use if the shard is stored as a standalone file
  public record ShardRecord(String name, InlineBytes bytes) {}

  /// One result per record, in request order.
  public record RecordsWritten(List<RecordWritten> records) {
    public RecordsWritten {
      records = List.copyOf(records);
    }
  }

  /// The result of writing one record.
  ///
  /// @param packLocation null if the record was stored as a standalone file or the write failed
  /// @param failureCode the name of a failure code, or null if the record is durable
  public record RecordWritten(
      @Nullable PackLocation packLocation,
      @Nullable String failureCode,
      @Nullable String failureMessage) {}

  /// The pack locations to read, at most 4 MiB in total.
  public record ReadRecords(String incarnation, List<PackLocation> locations, IoClass ioClass) {

    public ReadRecords {
      locations = List.copyOf(locations);
    }
  }

  /// Unverified records in request order. An entry is empty if it could not be read completely,
  /// which does not prove that the shard is damaged.
  public record RecordsRead(List<InlineBytes> records) {
    public RecordsRead {
      records = List.copyOf(records);
    }
  }

  /// Reads a range of a shard. Offsets and sizes of a packed shard are those of the equivalent
  /// standalone file.
  ///
  /// A missing file is reported as NOT_FOUND only if the marker verifies afterwards, and otherwise
  /// as UNAVAILABLE.
  ///
  /// @param packLocation null for a standalone file
  /// @param uncached whether to bypass the page cache and use larger reads, for data that is read
  ///   once
  /// @param lastResort whether to bypass the circuit breaker because there is no other source
  public record ReadShard(
      String name,
      String incarnation,
      long offset,
      long lengthBytes,
      StreamTicket ticket,
      @Nullable PackLocation packLocation,
      boolean uncached,
      boolean lastResort,
      IoClass ioClass) {}

  public record ShardOpened(long sizeBytes) {}

  /// Requests a range of a standalone shard file.
  ///
  /// @param exact false if the kernel may read further, because the rest of the shard is needed too
  public record PrefetchShard(
      String name, String incarnation, long offset, long lengthBytes, boolean exact) {}

  public record ShardPrefetched(boolean cached) {}

  /// Requests the same parts of `stripeCount` stripes of a segment, starting with `stripe`.
  ///
  /// @param cold whether they were prefetched, so that any page evicted since is waited for
  public record ReadCachedStripe(
      String writeId,
      ErasureLayout layout,
      long segmentBytes,
      int footerBytes,
      int stripe,
      int stripeCount,
      boolean cold,
      List<CellRange> cells) {
    public ReadCachedStripe {
      cells = List.copyOf(cells);
    }
  }

  /// The payload bytes `from` (inclusive) to `to` (exclusive) of a shard's block.
  ///
  /// @param loadBlocks how many blocks, from the first requested one on, the disk is asked for if a
  ///   range is not cached. With 0, the request is a miss instead.
  public record CellRange(ShardLocation location, int from, int to, int loadBlocks) {}

  /// The bytes of each requested range, stripe after stripe, or an empty list for a miss.
  ///
  /// @param loaded whether they had to be read from the disks
  public record CachedStripe(List<InlineBytes> cells, boolean loaded) {
    public CachedStripe {
      cells = List.copyOf(cells);
    }
  }

  /// How much of a shard is verified. Each level includes the previous ones.
  public enum VerifyDepth {
    /// Checks name and size without reading the shard.
    QUICK,
    /// Checks header and footer.
    NORMAL,
    /// Checks every block, and the digest of the shard against the authenticated manifest.
    DEEP
  }

  /// Requests verification of one shard.
  ///
  /// @param packLocation null for a standalone file
  /// @param throttled whether the operator's limits on background work apply
  /// @param scanTaskId the scan task whose bandwidth limit applies, or null for none
  /// @param ioClass applies unless there is a scan task, which has its own stream
  public record VerifyShard(
      String name,
      String incarnation,
      VerifyDepth depth,
      @Nullable PackLocation packLocation,
      boolean throttled,
      @Nullable Long scanTaskId,
      IoClass ioClass) {
    public VerifyShard(
        String name,
        String incarnation,
        VerifyDepth depth,
        @Nullable PackLocation packLocation,
        boolean throttled,
        @Nullable Long scanTaskId) {
      this(
          name,
          incarnation,
          depth,
          packLocation,
          throttled,
          scanTaskId,
          scanTaskId == null ? IoClass.CLIENT : IoClass.SCAN);
    }

    public VerifyShard(
        String name, String incarnation, VerifyDepth depth, @Nullable PackLocation packLocation) {
      this(name, incarnation, depth, packLocation, false, null);
    }
  }

  /// The result of verifying a shard against its own name and checksums. The caller compares size
  /// and footer with the catalog.
  ///
  /// @param manifestOnly whether only header or footer is damaged; requires at least DEEP
  /// @param manifestMissing whether the footer is missing entirely
  /// @param footerSha256 the hex digest of a verified footer or, if the status is UNKNOWN, of the
  ///   footer as read; requires at least NORMAL
  /// @param shardSha256 the hex digest of header and blocks; requires DEEP
  /// @param readBytes the bytes read during verification
  public record ShardFinding(
      String name,
      long sizeBytes,
      ShardStatus status,
      @Nullable String detail,
      boolean manifestOnly,
      boolean manifestMissing,
      @Nullable String footerSha256,
      @Nullable String shardSha256,
      long readBytes) {
    public ShardFinding(
        String name,
        long sizeBytes,
        ShardStatus status,
        @Nullable String detail,
        boolean manifestOnly,
        boolean manifestMissing,
        @Nullable String footerSha256,
        long readBytes) {
      this(
          name,
          sizeBytes,
          status,
          detail,
          manifestOnly,
          manifestMissing,
          footerSha256,
          null,
          readBytes);
    }

    /// Settles what the origin could not decide without an authentic footer.
    ///
    /// A shard that claims an unknown key or format is corrupt unless it has the committed footer.
    /// The blocks behind a damaged footer are intact only if they have the committed hash.
    ///
    /// @param committedShardSha256 null if the caller does not know it
    public ShardFinding comparedWith(
        String committedFooterSha256, @Nullable String committedShardSha256) {
      if (status == ShardStatus.UNKNOWN
          && footerSha256 != null
          && !footerSha256.equals(committedFooterSha256)) {
        return asCorrupt("footer does not match the committed hash");
      }
      boolean blocksDiffer =
          shardSha256 != null
              && committedShardSha256 != null
              && !shardSha256.equals(committedShardSha256);
      return blocksDiffer && (manifestOnly || status == ShardStatus.HEALTHY)
          ? asCorrupt("blocks do not match the committed hash")
          : this;
    }

    private ShardFinding asCorrupt(String reason) {
      return new ShardFinding(
          name,
          sizeBytes,
          ShardStatus.CORRUPT,
          reason,
          false,
          false,
          footerSha256,
          shardSha256,
          readBytes);
    }

    /// Returns the finding for a shard of which nothing was read.
    public static ShardFinding unread(String name, ShardStatus status, @Nullable String detail) {
      return new ShardFinding(name, 0, status, detail, false, false, null, 0);
    }
  }

  /// A transfer of a heal.
  ///
  /// @param download whether it reads from the origin, and so uses its budget; null means false
  public record AcquireBandwidth(long bytes, @Nullable Boolean download) {}

  public record GetDeviceKind() {}

  /// What background reads have shown about a device.
  ///
  /// @param serviceMillis the average time of a read beyond its transfer; null before enough reads
  public record DeviceKind(boolean seekBound, @Nullable Double serviceMillis) {
    public DeviceKind(boolean seekBound) {
      this(seekBound, null);
    }
  }

  public record ClosePacks() {}

  public record ListPacks(String incarnation) {}

  public record Packs(List<Pack> packs) {
    public Packs {
      packs = List.copyOf(packs);
    }
  }

  /// A pack file.
  ///
  /// @param name `packs/<session id>-<n>`
  /// @param open whether this process may still append to the pack
  public record Pack(String name, long sizeBytes, boolean open) {}

  /// Requests one page of a pack's contents.
  ///
  /// @param fromOffset 0, or the previous page's `nextOffset`
  public record ListPackedShards(String pack, String incarnation, long fromOffset) {}

  /// One page of a pack's contents, ordered by offset.
  ///
  /// @param nextOffset null on the last page
  public record PackedShards(List<PackedShard> shards, @Nullable Long nextOffset) {
    public PackedShards {
      shards = List.copyOf(shards);
    }
  }

  /// A shard with a valid header whose declared size fits within its pack.
  public record PackedShard(String writeId, int shardIndex, long offset, long sizeBytes) {}

  /// Requests verification of records in one pack, which must be ordered by offset.
  ///
  /// @param scanTaskId the scan task whose bandwidth limit applies, or null for none
  /// @param throttled whether the operator's limits on background work apply
  public record VerifyRecords(
      String pack,
      String incarnation,
      VerifyDepth depth,
      @Nullable Long scanTaskId,
      boolean throttled,
      List<ExpectedRecord> records) {
    public VerifyRecords {
      records = List.copyOf(records);
    }
  }

  /// A packed shard as recorded in the catalog.
  ///
  /// @param name the shard name, which contains write id and index
  /// @param footerSha256 hex encoded
  public record ExpectedRecord(String name, long offset, long sizeBytes, String footerSha256) {}

  /// The problems found in a pack.
  ///
  /// @param findings only the shards that are not healthy
  /// @param markerVerified whether the marker verified afterwards; if not, no shard may be treated
  ///   as missing
  /// @param readBytes the bytes read during verification
  public record RecordFindings(
      List<ShardFinding> findings, boolean markerVerified, long readBytes) {
    public RecordFindings {
      findings = List.copyOf(findings);
    }
  }

  public record ListPartitions(String incarnation) {}

  /// The partition directories of an origin, each named by three hex digits.
  public record Partitions(List<String> partitions) {
    public Partitions {
      partitions = List.copyOf(partitions);
    }
  }

  /// Requests verification of all shard files in a partition. Reads are slowed down while clients
  /// are busy.
  ///
  /// @param scanTaskId the scan task whose bandwidth limit applies, or null for none
  /// @param skippedShards the names of files that need no finding, or null for none
  public record VerifyPartition(
      String partition,
      String incarnation,
      VerifyDepth depth,
      @Nullable Long scanTaskId,
      StreamTicket ticket,
      @Nullable List<String> skippedShards) {}

  /// The last line of a partition verification stream.
  ///
  /// @param end always true; distinguishes this line from a finding
  /// @param markerVerified whether the marker verified afterwards; if not, no shard may be treated
  ///   as missing
  public record PartitionSummary(boolean end, boolean markerVerified, long names, long readBytes) {}

  private OriginContract() {}
}
