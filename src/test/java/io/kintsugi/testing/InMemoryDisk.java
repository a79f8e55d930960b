package io.kintsugi.testing;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/// One in-memory origin with injectable faults. Fields may be set from any thread.
public final class InMemoryDisk {
  public static final String INCARNATION = "1".repeat(16);
  private static final KeyRing KEYS = KeyRing.of(StoredSegment.KEY);

  public final String id;
  public final Map<String, byte[]> files = new ConcurrentSkipListMap<>();

  /// Pack positions of the entries in `files` that are packed.
  public final Map<String, PackLocation> records = new ConcurrentHashMap<>();

  public final Set<String> lostPacks = ConcurrentHashMap.newKeySet();

  /// Lengths in bytes, by pack name.
  public final Map<String, Long> truncatedPacks = new ConcurrentHashMap<>();

  /// Files that become corrupt when their blocks are first read.
  public final Set<String> corruptOnRead = ConcurrentHashMap.newKeySet();

  /// Files whose reads never complete.
  public final Set<String> hangOnRead = ConcurrentHashMap.newKeySet();

  /// Files that exist but cannot be verified.
  public final Set<String> onBadSectors = ConcurrentHashMap.newKeySet();

  public volatile boolean down;

  public volatile boolean draining;
  public volatile boolean deviceFailing;
  public volatile boolean stalled;
  public volatile boolean disabled;

  /// Fails shard reads, while verification still succeeds.
  public volatile boolean unreadable;

  public volatile boolean full;

  public volatile boolean corruptsWrites;

  public volatile boolean markerUnverified;

  public volatile boolean reportsAllHealthy;

  public volatile MarkerState marker = MarkerState.OURS;
  public volatile String incarnation = INCARNATION;

  InMemoryDisk(String id) {
    this.id = id;
  }

  public volatile boolean budgetExhausted;
  public volatile String storageClass = StorageClass.STANDARD;
  public volatile long freeBytes = 1L << 39;

  public OriginState state() {
    return new OriginState(
            id,
            OriginKind.LOCAL,
            "/" + id,
            id,
            100,
            down ? HealthStatus.UNHEALTHY : HealthStatus.HEALTHY,
            marker,
            incarnation,
            !down && !draining,
            1L << 40,
            freeBytes,
            1_000_000,
            1,
            2,
            0,
            Instant.EPOCH,
            null,
            null,
            budgetExhausted ? List.of(OriginState.BUDGET_EXHAUSTED) : flags(),
            null,
            null,
            null,
            null,
            false)
        .withStorageClass(storageClass);
  }

  private List<String> flags() {
    var flags = new ArrayList<String>();
    if (draining) {
      flags.add(OriginState.DRAINING);
    }
    if (disabled) {
      flags.add(OriginState.DISABLED);
    }
    if (stalled) {
      flags.add(OriginState.STALLED);
    }
    if (deviceFailing) {
      flags.add(OriginState.DEVICE_FAILING);
    }
    return flags;
  }

  ShardFinding verify(String name, @Nullable PackLocation packed, VerifyDepth depth) {
    if (packed != null && packEnd(packed.pack()) < packed.offset() + packed.sizeBytes()) {
      boolean gone = lostPacks.contains(packed.pack());
      return emptyFinding(
          name, gone && !markerUnverified ? ShardStatus.MISSING : ShardStatus.CORRUPT);
    }
    return contains(name, packed) ? verify(name, depth) : emptyFinding(name, ShardStatus.MISSING);
  }

  boolean contains(String name, @Nullable PackLocation packed) {
    return Objects.equals(records.get(name), packed)
        && (packed == null || !lostPacks.contains(packed.pack()));
  }

  /// Returns the pack sizes by name.
  Map<String, Long> packs() {
    var packs = new TreeMap<String, Long>();
    for (var record : records.values()) {
      if (!lostPacks.contains(record.pack())) {
        packs.put(record.pack(), packEnd(record.pack()));
      }
    }
    return packs;
  }

  private long packEnd(String pack) {
    if (lostPacks.contains(pack)) {
      return 0;
    }
    long end =
        records.values().stream()
            .filter(record -> record.pack().equals(pack))
            .mapToLong(record -> record.offset() + record.sizeBytes())
            .max()
            .orElse(0);
    return Math.min(end, truncatedPacks.getOrDefault(pack, Long.MAX_VALUE));
  }

  public ShardFinding verify(String name, VerifyDepth depth) {
    var file = files.get(name);
    if (file == null) {
      return emptyFinding(name, markerUnverified ? ShardStatus.UNREACHABLE : ShardStatus.MISSING);
    }
    if (depth == VerifyDepth.QUICK) {
      return new ShardFinding(name, file.length, ShardStatus.HEALTHY, null, false, false, null, 0);
    }
    if (onBadSectors.contains(name)) {
      return emptyFinding(name, ShardStatus.UNREACHABLE);
    }
    var parsed = StoragePaths.parse(name).orElseThrow();
    var checkerDepth = ShardChecker.Depth.valueOf(depth.name());
    var expected = ShardChecker.ExpectedShard.of(parsed);
    var report = ShardChecks.check(checkerDepth, expected, KEYS, file);
    if (report.header() == null && checkerDepth.readsBlocks()) {
      report =
          ShardChecks.check(
              checkerDepth,
              ShardChecks.withHeaderFromFooter(expected, footer(file), KEYS),
              KEYS,
              file);
    }
    var status =
        reportsAllHealthy ? ShardStatus.HEALTHY : ShardStatus.valueOf(report.status().name());
    boolean manifestOnly =
        status == ShardStatus.CORRUPT && ShardChecks.isMetadataOnlyDamage(report);
    return new ShardFinding(
        name,
        file.length,
        status,
        report.defects().toString(),
        manifestOnly,
        false,
        report.manifest() == null && status != ShardStatus.UNKNOWN ? null : report.footerSha256(),
        reportsAllHealthy ? null : report.shardSha256(),
        depth == VerifyDepth.NORMAL ? StripeLayout.FILE_HEADER_BYTES : file.length);
  }

  private static byte[] footer(byte[] file) {
    int trailerOffset = Math.max(0, file.length - ShardFooter.TRAILER_BYTES);
    int length =
        ShardFooter.lengthFromTrailer(Arrays.copyOfRange(file, trailerOffset, file.length));
    return Arrays.copyOfRange(file, file.length - Math.clamp(length, 0, file.length), file.length);
  }

  private static ShardFinding emptyFinding(String name, ShardStatus status) {
    return new ShardFinding(name, 0, status, "no such name", false, false, null, 0);
  }

  public void flipBit(String name, long offset) {
    var bytes = bytes(name).clone();
    bytes[(int) offset] ^= 1;
    files.put(name, bytes);
  }

  public byte[] bytes(String name) {
    byte @Nullable [] bytes = files.get(name);
    if (bytes == null) {
      throw new AssertionError(id + " has no " + name);
    }
    return bytes;
  }
}
