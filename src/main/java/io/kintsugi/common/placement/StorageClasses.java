package io.kintsugi.common.placement;

import static io.kintsugi.contract.model.shard.StorageClass.STANDARD;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.UntrustedText;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The storage classes of a store: resolves their names, and tells where data belongs.
///
/// The names that it returns are those of defined classes, or [StorageClass#STANDARD] for the
/// origins that are in none.
@Pure
public record StorageClasses(List<StorageClass> defined) {
  public static final StorageClasses NONE = new StorageClasses(List.of());

  /// The S3 names that a write may give even if they stand for no class. They promise immediate
  /// access.
  public static final Set<String> IMMEDIATE_S3_NAMES =
      Set.of(
          STANDARD,
          "REDUCED_REDUNDANCY",
          "STANDARD_IA",
          "ONEZONE_IA",
          "INTELLIGENT_TIERING",
          "GLACIER_IR");

  public StorageClasses {
    defined = List.copyOf(defined);
  }

  public boolean isEmpty() {
    return defined.isEmpty();
  }

  /// Returns the defined class of this name, in any case. S3 names do not count.
  public @Nullable StorageClass find(String name) {
    var wanted = StorageClass.normalize(name);
    return findFirst(each -> each.name().equals(wanted));
  }

  private @Nullable StorageClass findFirst(Predicate<StorageClass> test) {
    for (var each : defined) {
      if (test.test(each)) {
        return each;
      }
    }
    return null;
  }

  /// Returns the class that a name or an S3 name stands for, in any case, or null if there is none.
  public @Nullable String resolve(String name) {
    var found = find(name);
    if (found == null) {
      var s3Name = name.toUpperCase(Locale.ROOT);
      found = findFirst(each -> each.s3Names().contains(s3Name));
    }
    if (found != null) {
      return found.name();
    }
    return StorageClass.normalize(name).equals(STANDARD) ? STANDARD : null;
  }

  /// Like [#resolve], but fails with INVALID_REQUEST (`what=storage-class`) for an unknown name.
  public String require(String name) {
    var resolved = resolve(name);
    if (resolved == null) {
      throw KintsugiException.invalid(
          "Storage class '%s' does not exist".formatted(UntrustedText.truncate(name, 64)),
          FailureReason.STORAGE_CLASS);
    }
    return resolved;
  }

  /// Returns the class that holds the data for which none was chosen.
  public String defaultClass() {
    return require(STANDARD);
  }

  /// Returns the class in which data belongs. A class that was removed counts as not given. The SQL
  /// function `target_class` is the same.
  ///
  /// @param assigned the class of the version that owns the data, or null to follow the bucket
  public String target(@Nullable String assigned, Bucket bucket) {
    if (isEmpty()) {
      return STANDARD;
    }
    var found = assigned == null ? null : find(assigned);
    if (found == null && !STANDARD.equals(assigned)) {
      found = find(bucket.storageClass());
    }
    return found == null ? defaultClass() : found.name();
  }

  /// Returns the bucket as a writer must see it: with the class that [#target] gives, and with the
  /// layout of that class.
  ///
  /// @param bucket as the catalog has it
  public Bucket apply(@Nullable String assigned, Bucket bucket) {
    var name = target(assigned, bucket);
    var found = find(name);
    return bucket.inClass(name, found == null ? bucket.layout() : found.layout());
  }

  /// Returns the names by which a write can ask for a class. STANDARD is not among them, because it
  /// asks for the class of the bucket.
  public List<String> namesOf(String name) {
    var found = find(name);
    return found == null
        ? List.of(name)
        : Stream.concat(Stream.of(found.name()), found.s3Names().stream())
            .filter(each -> !each.equals(STANDARD))
            .toList();
  }

  /// Gives segments that are known only from their footers the class of the origins that hold them.
  public List<Segment> classify(List<Segment> segments) {
    return segments.stream()
        .map(segment ->
            segment.locations().stream()
                .filter(ShardLocation::durable)
                .findFirst()
                .map(location -> segment.withStorageClass(classOfOrigin(location.originId())))
                .orElse(segment))
        .toList();
  }

  public String classOfOrigin(String originId) {
    var found = findFirst(each -> each.origins().contains(originId));
    return found == null ? STANDARD : found.name();
  }

  /// Returns the origins that report this class, or all for null.
  public static List<OriginState> originsOf(@Nullable String name, List<OriginState> origins) {
    return name == null
        ? origins
        : origins.stream().filter(origin -> origin.storageClass().equals(name)).toList();
  }

  /// Returns the class, followed by those into which it overflows. Each appears once.
  public List<String> overflowChain(String name) {
    var chain = new ArrayList<String>();
    String next = name;
    while (next != null && !chain.contains(next)) {
      chain.add(next);
      var found = find(next);
      var overflow = found == null ? null : found.overflow();
      next = overflow == null ? null : resolve(overflow.storageClass());
    }
    return List.copyOf(chain);
  }

  /// Returns whether the caller may choose a class. Everyone may choose the default one.
  public boolean mayUse(Principal caller, String resolvedName) {
    var found = find(resolvedName);
    if (found == null
        || found.name().equals(defaultClass())
        || AccessPolicy.isAdministratorOrRootKey(caller)) {
      return true;
    }
    return !caller.isAnonymous()
        && (found.users().contains(StorageClass.EVERY_USER)
            || found.users().contains(caller.user()));
  }

  /// Resolves the class that a caller gives to a bucket, a lifecycle rule or an object. Fails like
  /// [#require], or with FORBIDDEN if the caller may not choose it.
  public String requireUsable(Principal caller, String name) {
    var resolved = require(name);
    if (!mayUse(caller, resolved)) {
      throw KintsugiException.forbidden(
          "You may not use storage class %s. An administrator decides who may."
              .formatted(resolved));
    }
    return resolved;
  }
}
