package io.kintsugi.storage.origin.placement;

import static io.kintsugi.common.placement.StorageClassRules.invalid;
import static io.kintsugi.common.placement.StorageClassRules.quote;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClassRules;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.model.shard.StorageClass.Overflow;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.StorageClassContract.ChangeClass;
import io.kintsugi.contract.origin.StorageClassContract.ListEdit;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Turns an operator's request into the storage class to store, or refuses it with the reason.
///
/// @param buckets the totals of each kind of bucket
@Pure
record StorageClassPlanner(StorageClasses classes, PoolSpace space, List<Bucket> buckets) {
  StorageClass create(ChangeClass request) {
    if (classes.find(request.name()) != null) {
      throw KintsugiException.conflict(
          "Storage class %s exists already".formatted(StorageClass.normalize(request.name())),
          FailureReason.STORAGE_CLASS);
    }
    var members =
        space.states().stream()
            .filter(origin -> request.origins().added().contains(origin.id()))
            .toList();
    var empty = StorageClass.of(request.name(), List.of(), PoolTopology.defaultLayout(members));
    return plan(empty, request, "create");
  }

  StorageClass change(ChangeClass request) {
    return plan(requireDefined(request.name()), request, "change");
  }

  /// The catalog refuses to remove a class that is in use, so no data has to move.
  void requireRemovable(String name) {
    var removed = requireDefined(name);
    var after = new StorageClasses(others(removed));
    new ClassChangeCheck("remove storage class " + removed.name(), classes, after, space, buckets)
        .requireWritable();
  }

  private StorageClass requireDefined(String name) {
    var found = classes.find(name);
    if (found != null) {
      return found;
    }
    if (StorageClass.normalize(name).equals(StorageClass.STANDARD)) {
      throw KintsugiException.invalid(
          "Storage class STANDARD is built in: it consists of the origins that are in no other class, and each bucket has its own layout there",
          FailureReason.STORAGE_CLASS);
    }
    throw KintsugiException.notFound(
        "Storage class %s does not exist".formatted(quote(name)), FailureReason.STORAGE_CLASS);
  }

  private List<StorageClass> others(StorageClass except) {
    return classes.defined().stream().filter(each -> !each.name().equals(except.name())).toList();
  }

  private StorageClass plan(StorageClass current, ChangeClass request, String verb) {
    var next =
        new StorageClass(
            current.name(),
            edit("origins", current.origins(), request.origins(), id -> id),
            requireNonNullElse(request.layout(), current.layout()),
            edit(
                "s3_names",
                current.s3Names(),
                request.s3Names(),
                s3Name -> s3Name.toUpperCase(Locale.ROOT)),
            editOverflow(current.overflow(), request),
            edit("users", current.users(), request.users(), user -> user),
            current.version());
    var all = new ArrayList<>(others(current));
    all.add(next);
    var after = new StorageClasses(all);
    StorageClassRules.requireValid(next, after);
    requireKnown(ListEdit.between(current.origins(), next.origins()).added());
    var check =
        new ClassChangeCheck(
            verb + " storage class " + next.name(), classes, after, space, buckets);
    check.requireLayoutFits(next);
    check.requireWritable();
    check.requireNothingStranded();
    check.requireProtectionKept(request.accepted());
    return next;
  }

  private void requireKnown(List<String> ids) {
    var known = space.states().stream().map(OriginState::id).toList();
    for (var id : ids) {
      if (!known.contains(id)) {
        throw KintsugiException.of(
                FailureCode.INVALID_REQUEST,
                "Origin %s does not exist, or stores no shards".formatted(quote(id)),
                FailureReason.ORIGIN)
            .withDetails(Map.of("field", "origins"));
      }
    }
  }

  /// A mistyped entry must not look as if it had been removed.
  private static List<String> edit(
      String field, List<String> current, ListEdit edit, UnaryOperator<String> normalize) {
    var next = new TreeSet<>(current);
    for (var entry : edit.removed()) {
      if (!current.contains(normalize.apply(entry))) {
        throw invalid(
            field, "Cannot remove %s: the class does not have it".formatted(quote(entry)));
      }
      next.remove(normalize.apply(entry));
    }
    edit.added().stream().map(normalize).forEach(next::add);
    return List.copyOf(next);
  }

  /// STANDARD is kept as it is, so that it follows whichever class has that name.
  private @Nullable Overflow editOverflow(@Nullable Overflow current, ChangeClass request) {
    var given = request.overflow();
    var target = given != null ? given : current == null ? null : current.storageClass();
    if (target == null || target.equalsIgnoreCase(StorageClassRules.NO_OVERFLOW)) {
      if (request.overflowPercent() != null) {
        throw invalid("overflow_percent", "An overflow level needs a class to overflow into");
      }
      return null;
    }
    boolean standard = StorageClass.normalize(target).equals(StorageClass.STANDARD);
    return new Overflow(
        standard ? target : requireNonNullElse(classes.resolve(target), target),
        requireNonNullElse(
            request.overflowPercent(),
            current == null ? StorageClassRules.DEFAULT_OVERFLOW_PERCENT : current.percent()));
  }
}
