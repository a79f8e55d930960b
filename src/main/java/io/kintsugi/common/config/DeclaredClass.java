package io.kintsugi.common.config;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.placement.StorageClassRules;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.common.units.LayoutFormat;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.model.shard.StorageClass.Overflow;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.StorageClassContract.ChangeClass;
import io.kintsugi.contract.origin.StorageClassContract.ListEdit;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.KintsugiException;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A storage class that the configuration file declares. A null member is left to the operator.
///
/// @param origins those that it must have; it may have others too
/// @param overflow a class, or `none`
public record DeclaredClass(
    String name,
    List<String> origins,
    @Nullable ErasureLayout layout,
    @Nullable List<String> s3Names,
    @Nullable String overflow,
    @Nullable Integer overflowPercent,
    @Nullable List<String> users) {

  /// Throws [StartupException] for a declaration that no store could accept.
  static List<DeclaredClass> resolve(List<TomlConfig.StorageClassTable> tables) {
    var declared = tables.stream().map(DeclaredClass::resolve).toList();
    var given = toClasses(declared);
    // An overflow may lead to a class that only the store has.
    var all =
        new StorageClasses(
            given.defined().stream()
                .map(each -> {
                  var next = each.overflow();
                  return next != null && given.resolve(next.storageClass()) == null
                      ? each.withOverflow(null)
                      : each;
                })
                .toList());
    for (var each : declared) {
      long count = declared.stream().filter(other -> other.name.equals(each.name)).count();
      require(count == 1, each.name, "it is declared twice");
    }
    for (var each : all.defined()) {
      try {
        StorageClassRules.requireValid(each, all);
      } catch (KintsugiException e) {
        throw new StartupException("[[storage_classes]]: " + e.text(), e);
      }
    }
    return declared;
  }

  private static DeclaredClass resolve(TomlConfig.StorageClassTable table) {
    var name = StorageClass.normalize(requireNonNullElse(table.name(), ""));
    var origins =
        requireNonNullElse(table.origins(), List.<String>of()).stream().distinct().toList();
    for (var id : origins) {
      require(
          OriginDefinition.isValidId(id),
          name,
          StorageClassRules.quote(id) + " is not the id of an origin");
    }
    var layout =
        table.layout() == null
            ? null
            : SettingResolver.parse(place(name) + "layout", table.layout(), LayoutFormat::parse);
    if (layout != null) {
      require(
          layout.shards() <= origins.size(),
          name,
          "layout %s needs %d origins, not %d".formatted(layout, layout.shards(), origins.size()));
    }
    var overflow = table.overflow() == null ? null : StorageClass.normalize(table.overflow());
    var percent = table.overflowPercent();
    require(
        percent == null || (percent >= 1 && percent <= 100),
        name,
        "overflow_percent must be from 1 to 100");
    require(percent == null || overflows(overflow), name, "overflow_percent needs an overflow");
    var s3Names = table.s3Names();
    return new DeclaredClass(
        name,
        origins,
        layout,
        s3Names == null
            ? null
            : s3Names.stream().map(each -> each.toUpperCase(Locale.ROOT)).toList(),
        overflow,
        percent,
        table.users());
  }

  private static boolean overflows(@Nullable String overflow) {
    return overflow != null && !overflow.equals(StorageClassRules.NO_OVERFLOW);
  }

  private static String place(String name) {
    return "[[storage_classes]] " + StorageClassRules.quote(name) + ": ";
  }

  private static void require(boolean condition, String name, String problem) {
    if (!condition) {
      throw new StartupException(place(name) + problem);
    }
  }

  /// Returns the declarations as classes, to resolve names with. Their layouts mean nothing.
  public static StorageClasses toClasses(List<DeclaredClass> declared) {
    return new StorageClasses(declared.stream().map(DeclaredClass::toClass).toList());
  }

  private StorageClass toClass() {
    return StorageClass.of(name, origins, new ErasureLayout(1, 0))
        .withS3Names(requireNonNullElse(s3Names, List.of()))
        .withUsers(requireNonNullElse(users, List.of()))
        .withOverflow(
            overflow != null && overflows(overflow)
                ? new Overflow(overflow, StorageClassRules.DEFAULT_OVERFLOW_PERCENT)
                : null);
  }

  /// Returns what makes the store agree with this declaration, or null if it does.
  public @Nullable ChangeClass findChange(StorageClasses stored, AcceptedRisks accepted) {
    var found = stored.find(name);
    var current =
        requireNonNullElse(found, StorageClass.of(name, List.of(), new ErasureLayout(1, 0)));
    var change =
        new ChangeClass(
            name,
            ListEdit.adding(ListEdit.between(current.origins(), origins).added()),
            layout,
            ListEdit.between(current.s3Names(), requireNonNullElse(s3Names, current.s3Names())),
            overflow,
            overflowPercent,
            ListEdit.between(current.users(), requireNonNullElse(users, current.users())),
            accepted);
    boolean agrees =
        found != null
            && change.origins().equals(ListEdit.NONE)
            && change.s3Names().equals(ListEdit.NONE)
            && change.users().equals(ListEdit.NONE)
            && (layout == null || layout.equals(found.layout()))
            && hasOverflow(found.overflow(), stored);
    return agrees ? null : change;
  }

  private boolean hasOverflow(@Nullable Overflow current, StorageClasses stored) {
    if (overflow == null || current == null) {
      return !overflows(overflow);
    }
    return Objects.equals(stored.resolve(overflow), stored.resolve(current.storageClass()))
        && (overflowPercent == null || overflowPercent == current.percent());
  }
}
