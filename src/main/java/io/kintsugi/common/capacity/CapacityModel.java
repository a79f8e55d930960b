package io.kintsugi.common.capacity;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.ToDoubleFunction;

/// Computes how much data fits on origins of unequal size.
///
/// Storing `k * x` bytes in a layout of `n` shards takes `n * x` bytes, of which a failure domain
/// can hold at most `x` and a placement group at most `m * x`. The capacity follows from the
/// largest `x` for which the origins offer that much under these limits. Placement reaches it if it
/// uses every origin in proportion to its part of the `n * x` bytes.
///
/// Origins on one volume divide its space. An origin of unknown capacity has infinite space.
@Pure
public final class CapacityModel {
  private static final int MAX_REPLICAS = 1 + ErasureGeometry.MAX_M;
  private static final int BISECTIONS = 64;
  private static final double ROUNDING = 1e-12;

  /// A remainder below this is a rounding error, or too small for a shard.
  private static final double MIN_BYTES = 4096;

  private record Member(String id, double bytes) {}

  private record Domain(int group, List<Member> members) {}

  /// The data that still fits. The amounts are infinite if no origin of known size limits them.
  ///
  /// @param fullWidthBytes the part that is stored before writes become narrower
  /// @param unusableBytes the free space that remains when no more data fits
  /// @param limitingOrigins the origins that are full by then
  public record Estimate(
      double usableBytes,
      double fullWidthBytes,
      double unusableBytes,
      List<String> limitingOrigins) {}

  private final List<Domain> domains;
  private final int groupCount;
  private final boolean grouped;

  private CapacityModel(
      List<OriginSpace> origins, PoolTopology topology, Map<String, Double> bytesByOrigin) {
    var groups = new HashMap<String, Integer>();
    var byName = new LinkedHashMap<String, Domain>();
    for (var origin : origins) {
      var state = origin.state();
      var name = Objects.requireNonNullElse(topology.groupOf(state.id()), "");
      int group = groups.computeIfAbsent(name, _ -> groups.size());
      byName
          .computeIfAbsent(state.domain(), _ -> new Domain(group, new ArrayList<>()))
          .members()
          .add(new Member(state.id(), bytesByOrigin.getOrDefault(state.id(), 0.0)));
    }
    domains = byName.values().stream().sorted(Comparator.comparingInt(Domain::group)).toList();
    groupCount = groups.size();
    grouped = topology.hasGroups();
  }

  /// Models the free space of the origins that are in service.
  ///
  /// @param freed the fraction of the stored shards that counts as deleted
  public static CapacityModel ofFreeSpace(
      List<OriginSpace> origins, PoolTopology topology, double freed) {
    return of(
        origins,
        topology,
        origin ->
            (origin.state().flags().contains(OriginState.FULL) ? 0 : origin.state().freeBytes())
                + freed * origin.usedBytes(),
        members ->
            members.stream()
                    .mapToLong(origin -> Objects.requireNonNull(origin.volume()).freeBytes())
                    .min()
                    .orElse(0)
                + freed * members.stream().mapToDouble(OriginSpace::usedBytes).sum());
  }

  /// Models the origins that are in service as if nothing was stored on them, by anyone.
  static CapacityModel ofTotalSpace(List<OriginSpace> origins, PoolTopology topology) {
    return of(
        origins,
        topology,
        origin -> origin.state().totalBytes(),
        members -> Objects.requireNonNull(members.getFirst().volume()).totalBytes());
  }

  private static CapacityModel of(
      List<OriginSpace> all,
      PoolTopology topology,
      ToDoubleFunction<OriginSpace> ownSpace,
      ToDoubleFunction<List<OriginSpace>> volumeSpace) {
    var origins = all.stream().filter(OriginSpace::inService).toList();
    var bytes = new HashMap<String, Double>();
    var byVolume = new HashMap<String, List<OriginSpace>>();
    for (var origin : origins) {
      bytes.put(
          origin.state().id(),
          origin.state().reportsCapacity()
              ? Math.max(0, ownSpace.applyAsDouble(origin) - origin.reserveBytes())
              : Double.POSITIVE_INFINITY);
      if (origin.volume() != null) {
        byVolume.computeIfAbsent(origin.volume().id(), _ -> new ArrayList<>()).add(origin);
      }
    }
    for (var members : byVolume.values()) {
      divide(members, volumeSpace.applyAsDouble(members), bytes);
    }
    return new CapacityModel(origins, topology, bytes);
  }

  /// Gives the origins on a volume equal parts of it, unless their own limits are lower.
  private static void divide(
      List<OriginSpace> members, double volumeBytes, Map<String, Double> bytes) {
    long reserveBytes = members.stream().mapToLong(OriginSpace::reserveBytes).min().orElse(0);
    double remaining = Math.max(0, volumeBytes - reserveBytes);
    var smallestFirst =
        members.stream()
            .map(origin -> origin.state().id())
            .sorted(Comparator.comparingDouble(id -> bytes.getOrDefault(id, 0.0)))
            .toList();
    for (int i = 0; i < smallestFirst.size(); i++) {
      remaining -=
          bytes.merge(smallestFirst.get(i), remaining / (smallestFirst.size() - i), Math::min);
    }
  }

  /// Fills the origins as writes would: in the full layout first, and then in ever narrower ones.
  ///
  /// @param minReplicas the fewest copies that a replicated bucket accepts
  public Estimate estimate(BucketLayout target, int minReplicas) {
    boolean replicated = target.kind() == BucketLayout.Kind.REPLICATED;
    int m = replicated ? 0 : target.layout().m();
    int widest =
        replicated ? Math.min(MAX_REPLICAS, Math.max(1, domains.size())) : target.layout().shards();
    int narrowest =
        switch (target.kind()) {
          case DEGRADE -> m + 1;
          case REFUSE -> widest;
          case REPLICATED -> Math.max(1, minReplicas);
        };
    var free = domainBytes();
    double usable = 0;
    double fullWidth = 0;
    for (int shards = widest; shards >= narrowest; shards--) {
      double shardBytes = maxShardBytes(free, shards, m);
      usable += shardBytes * (replicated ? 1 : shards - m);
      if (shards == widest) {
        fullWidth = usable;
      }
      if (Double.isInfinite(usable)) {
        return new Estimate(usable, fullWidth, 0, List.of());
      }
      var taken = take(free, shardBytes, m);
      Arrays.setAll(free, i -> free[i] - taken[i] < MIN_BYTES ? 0 : free[i] - taken[i]);
    }
    var limiting = new ArrayList<String>();
    for (int i = 0; i < free.length; i++) {
      if (free[i] == 0) {
        domains.get(i).members().forEach(member -> limiting.add(member.id()));
      }
    }
    double unusable = Arrays.stream(free).filter(Double::isFinite).sum();
    return new Estimate(usable, fullWidth, unusable, limiting.stream().sorted().toList());
  }

  /// Returns, by origin id, the fraction of segments of which the origin must get a shard for the
  /// most data to fit. The origins of a domain and of a group are adjacent. The fractions add up to
  /// `shards`, or the result is empty if there is no limit or nothing fits.
  ///
  /// @param groupLimit the most shards in a placement group, or 0 for any number
  public Map<String, Double> shares(int shards, int groupLimit) {
    var free = domainBytes();
    double shardBytes = maxShardBytes(free, shards, groupLimit);
    var shares = new LinkedHashMap<String, Double>();
    if (shardBytes == 0 || Double.isInfinite(shardBytes)) {
      return shares;
    }
    var taken = take(free, shardBytes, groupLimit);
    for (int i = 0; i < free.length; i++) {
      var members = domains.get(i).members();
      double total = members.stream().mapToDouble(member -> finite(member, shardBytes)).sum();
      for (var member : members) {
        double part = total == 0 ? 0 : finite(member, shardBytes) / total;
        shares.put(member.id(), part * taken[i] / shardBytes);
      }
    }
    return shares;
  }

  private static double finite(Member member, double fallback) {
    return Double.isFinite(member.bytes()) ? member.bytes() : fallback;
  }

  private double[] domainBytes() {
    return domains.stream()
        .mapToDouble(domain -> domain.members().stream().mapToDouble(Member::bytes).sum())
        .toArray();
  }

  private double maxShardBytes(double[] free, int shards, int groupLimit) {
    // Only origins of unknown capacity can make more than all known space fit.
    double high = 2 * Arrays.stream(free).filter(Double::isFinite).sum() + MIN_BYTES;
    if (fits(free, high, shards, groupLimit)) {
      return Double.POSITIVE_INFINITY;
    }
    double low = 0;
    for (int i = 0; i < BISECTIONS && high - low > 1; i++) {
      double middle = (low + high) / 2;
      if (fits(free, middle, shards, groupLimit)) {
        low = middle;
      } else {
        high = middle;
      }
    }
    return low;
  }

  private boolean fits(double[] free, double shardBytes, int shards, int groupLimit) {
    double offered = 0;
    for (double bytes : take(free, shardBytes, groupLimit)) {
      offered += bytes;
    }
    return offered >= shards * shardBytes * (1 - ROUNDING);
  }

  /// Returns the most that each domain can hold if every shard index comes to `shardBytes`.
  private double[] take(double[] free, double shardBytes, int groupLimit) {
    var taken = new double[free.length];
    var byGroup = new double[groupCount];
    for (int i = 0; i < free.length; i++) {
      taken[i] = Math.min(free[i], shardBytes);
      byGroup[domains.get(i).group()] += taken[i];
    }
    if (grouped && groupLimit > 0) {
      for (int i = 0; i < free.length; i++) {
        double groupBytes = byGroup[domains.get(i).group()];
        if (groupBytes > groupLimit * shardBytes) {
          taken[i] *= groupLimit * shardBytes / groupBytes;
        }
      }
    }
    return taken;
  }
}
