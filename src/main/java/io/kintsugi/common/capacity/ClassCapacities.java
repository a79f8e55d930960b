package io.kintsugi.common.capacity;

import static io.kintsugi.contract.model.shard.StorageClass.STANDARD;

import io.kintsugi.common.capacity.CapacityModel.Estimate;
import io.kintsugi.common.capacity.PoolCapacity.LayoutCapacity;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The capacity of each storage class at one moment. Without classes, `STANDARD` is the whole pool.
///
/// Methods take buckets as the catalog has them. Not thread-safe, because it caches results.
@Pure
public final class ClassCapacities {
  /// The room for the writes in one class and layout.
  ///
  /// @param capacity includes that of the classes in `overflow`
  /// @param buckets those that write there unless a request names another class
  public record WriteRoom(
      String storageClass, LayoutCapacity capacity, List<String> overflow, List<Bucket> buckets) {
    public String label() {
      return ClassCapacities.label(storageClass, capacity.layout());
    }
  }

  private final PoolSpace space;
  private final StorageClasses classes;
  private final Map<String, PoolCapacity> byClass = new HashMap<>();

  public ClassCapacities(PoolSpace space, StorageClasses classes) {
    this.space = space;
    this.classes = classes;
  }

  /// Returns the name in reports and metrics: `4+2` in the built-in class, and else `4+2@fast`.
  public static String label(String storageClass, BucketLayout layout) {
    return layout.label() + (storageClass.equals(STANDARD) ? "" : "@" + storageClass);
  }

  public PoolSpace space() {
    return space;
  }

  public StorageClasses classes() {
    return classes;
  }

  /// Returns the capacity of the origins in one class.
  public PoolCapacity of(String name) {
    return byClass.computeIfAbsent(
        name,
        _ ->
            new PoolCapacity(
                new PoolSpace(
                    space.origins().stream()
                        .filter(
                            each -> classes.isEmpty() || each.state().storageClass().equals(name))
                        .toList(),
                    space.minReplicas())));
  }

  /// Returns the defined classes, after the built-in one if it has origins or one of the buckets.
  public List<String> names(List<Bucket> buckets) {
    var names = new ArrayList<String>();
    if (classes.isEmpty()
        || !of(STANDARD).space().origins().isEmpty()
        || buckets.stream().anyMatch(this::usesOwnLayout)
        || (buckets.isEmpty() && classes.defaultClass().equals(STANDARD))) {
      names.add(STANDARD);
    }
    classes.defined().forEach(each -> names.add(each.name()));
    return names;
  }

  /// Returns the layout of a defined class, or that of a new bucket in the built-in one.
  public ErasureLayout defaultLayout(String name) {
    var defined = classes.find(name);
    return defined == null ? of(name).defaultLayout() : defined.layout();
  }

  /// Returns the layout in which a new bucket writes.
  public ErasureLayout defaultLayout() {
    return defaultLayout(classes.defaultClass());
  }

  /// Only such buckets can be given a better layout, since the others have that of their class.
  public boolean usesOwnLayout(Bucket bucket) {
    return classes.target(null, bucket).equals(STANDARD);
  }

  /// Returns the advisor for those of the buckets that [use their own layout][#usesOwnLayout].
  ///
  /// @param report null if it is unknown, or if room does not matter
  public LayoutAdvisor advisor(List<Bucket> buckets, @Nullable DurabilityReport report) {
    return new LayoutAdvisor(
        of(STANDARD), buckets.stream().filter(this::usesOwnLayout).toList(), report, false);
  }

  /// Returns how much more a bucket can take, in its class and where that overflows.
  public double usableBytes(Bucket bucket) {
    return classes.overflowChain(classes.target(null, bucket)).stream()
        .mapToDouble(name -> of(name).free(layoutIn(name, bucket)).usableBytes())
        .sum();
  }

  private BucketLayout layoutIn(String name, @Nullable Bucket bucket) {
    if (bucket == null) {
      return new BucketLayout(defaultLayout(name), BucketLayout.Kind.DEGRADE);
    }
    return name.equals(STANDARD)
        ? BucketLayout.of(bucket)
        : BucketLayout.of(bucket, defaultLayout(name));
  }

  /// Returns a room for each class and layout of the buckets, and one for each class without a
  /// bucket. The one whose buckets have the most data comes first. The built-in class has none once
  /// another is the default, because nothing is written to it then.
  public List<WriteRoom> rooms(List<Bucket> buckets) {
    boolean usesStandard = classes.defaultClass().equals(STANDARD);
    return roomsOfAllClasses(buckets).stream()
        .filter(room -> usesStandard || !room.storageClass().equals(STANDARD))
        .toList();
  }

  List<WriteRoom> roomsOfAllClasses(List<Bucket> buckets) {
    var members = buckets.stream().collect(Collectors.groupingBy(b -> classes.target(null, b)));
    var rooms = new ArrayList<WriteRoom>();
    for (var name : names(buckets)) {
      if (members.containsKey(name)) {
        members.get(name).stream()
            .collect(Collectors.groupingBy(bucket -> layoutIn(name, bucket)))
            .forEach((_, alike) -> rooms.add(room(name, alike)));
      } else {
        rooms.add(room(name, List.of()));
      }
    }
    rooms.sort(
        Comparator.comparingLong((WriteRoom room) -> -room.capacity().storedBytes())
            .thenComparing(WriteRoom::label));
    return rooms;
  }

  /// Where the buckets overflow into the built-in class, the layout of the first stands for all.
  private WriteRoom room(String name, List<Bucket> buckets) {
    var bucket = buckets.isEmpty() ? null : buckets.getFirst();
    long storedBytes = buckets.stream().mapToLong(each -> each.usage().storedBytes()).sum();
    var chain = classes.overflowChain(name);
    var total =
        chain.stream()
            .map(each -> of(each).capacityOf(layoutIn(each, bucket), storedBytes))
            .reduce(ClassCapacities::addOverflow)
            .orElseThrow();
    return new WriteRoom(name, total, chain.subList(1, chain.size()), buckets);
  }

  private static LayoutCapacity addOverflow(LayoutCapacity own, LayoutCapacity overflow) {
    var first = own.free();
    var second = overflow.free();
    return new LayoutCapacity(
        own.layout(),
        own.storedBytes(),
        own.capacityBytes() + overflow.capacityBytes(),
        new Estimate(
            first.usableBytes() + second.usableBytes(),
            first.fullWidthBytes() + second.fullWidthBytes(),
            first.unusableBytes() + second.unusableBytes(),
            Stream.concat(first.limitingOrigins().stream(), second.limitingOrigins().stream())
                .toList()));
  }
}
