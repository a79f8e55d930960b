package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.Validation;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Combines the heal results of an object's segments into one result.
@Pure
public final class HealResultMerger {
  private static final String HYBRID = "HybridRepair";
  private static final String MANIFEST = "ManifestRepair";

  private HealResultMerger() {}

  /// Combines per-segment results into one.
  ///
  /// @param totalShards the shard count of all segments, including undamaged ones
  public static HealResult merge(List<HealResult> results, int totalShards) {
    return new HealResult(
        results.stream().allMatch(HealResult::success),
        results.stream().mapToInt(HealResult::shardsRepaired).sum(),
        totalShards,
        results.stream().mapToLong(HealResult::durationMillis).sum(),
        mergeStrategies(results),
        mergeValidations(results));
  }

  static HealResult withoutValidations(HealResult result) {
    return new HealResult(
        result.success(),
        result.shardsRepaired(),
        result.totalShards(),
        result.durationMillis(),
        result.strategyUsed(),
        List.of());
  }

  /// Different strategies combine to HybridRepair. ManifestRepair is reported only if it is the
  /// sole strategy.
  private static @Nullable String mergeStrategies(List<HealResult> results) {
    var used = new TreeSet<String>();
    for (var result : results) {
      if (result.strategyUsed() != null) {
        used.add(result.strategyUsed());
      }
    }
    if (used.size() > 1) {
      used.remove(MANIFEST);
    }
    return switch (used.size()) {
      case 0 -> null;
      case 1 -> used.first();
      default -> HYBRID;
    };
  }

  /// Returns one validation per type, with the details of the first failure if there is one.
  private static List<Validation> mergeValidations(List<HealResult> results) {
    Map<String, List<Validation>> byType = new LinkedHashMap<>();
    for (var result : results) {
      for (var validation : result.validations()) {
        byType.computeIfAbsent(validation.type(), _ -> new ArrayList<>()).add(validation);
      }
    }
    return byType.values().stream().map(HealResultMerger::combine).toList();
  }

  private static Validation combine(List<Validation> validations) {
    var first =
        validations.stream().filter(v -> !v.passed()).findFirst().orElse(validations.getFirst());
    return new Validation(
        first.type(),
        first.passed(),
        validations.size() == 1
            ? first.details()
            : validations.size() + " segments; " + first.details(),
        validations.stream().mapToLong(Validation::durationMillis).sum());
  }
}
