package io.kintsugi.tool.cli.command.status;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.health.SafetyCode;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.output.TaskPoller;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/// Turns the safety verdict of a health response into an exit code for monitoring scripts.
///
/// The level alone does not decide: a bucket without parity is `critical` even when it is healthy.
public final class SafetyExitCode {
  private static final int MAX_ATTEMPTS = 4;
  private static final Set<SafetyCode> REDUNDANCY_USED_UP =
      Set.of(
          SafetyCode.OBJECTS_WITHOUT_SPARE,
          SafetyCode.OBJECTS_CONCENTRATED,
          SafetyCode.TREE_INCOMPLETE,
          SafetyCode.TREE_DISK_MISSING,
          SafetyCode.TREE_UNREACHABLE);
  private static final Set<SafetyCode> FAILED =
      Set.of(
          SafetyCode.COMPONENT_FAILED,
          SafetyCode.POOL_FULL,
          SafetyCode.CLASS_FULL,
          SafetyCode.POOL_UNWRITABLE);

  private SafetyExitCode() {}

  /// Fetches the health, and again while an input of the verdict is missing. On a busy node, one
  /// late answer does not mean that the state is unknown.
  public static JsonNode fetchHealth(Supplier<JsonNode> request) {
    var health = request.get();
    for (int attempt = 1; attempt < MAX_ATTEMPTS && mayBeLate(health); attempt++) {
      TaskPoller.pause();
      health = request.get();
    }
    return health;
  }

  private static boolean mayBeLate(JsonNode health) {
    return codesOf(health).contains(SafetyCode.INPUT_MISSING) && !hasFailedComponent(health);
  }

  static boolean hasFailedComponent(JsonNode health) {
    return codesOf(health).contains(SafetyCode.COMPONENT_FAILED);
  }

  public static boolean isDataLost(JsonNode health) {
    return health.at("/safety/level").asText().equals("lost");
  }

  /// Returns the code of the worst thing that is known, or `otherwise` if the verdict has none.
  public static int of(JsonNode health, int otherwise) {
    if (otherwise == CommandContext.EXIT_DATA_LOSS || isDataLost(health)) {
      return CommandContext.EXIT_DATA_LOSS;
    }
    if (!Collections.disjoint(codesOf(health), REDUNDANCY_USED_UP)) {
      return CommandContext.EXIT_REDUNDANCY_USED_UP;
    }
    boolean unknown = health.path("safety").findValuesAsText("severity").contains("unknown");
    return unknown || !Collections.disjoint(codesOf(health), FAILED)
        ? CommandContext.EXIT_FAILED
        : otherwise;
  }

  /// Leaves out the codes of later releases.
  private static List<SafetyCode> codesOf(JsonNode health) {
    return health.path("safety").findValuesAsText("code").stream()
        .flatMap(label -> LabeledEnum.find(SafetyCode.class, label).stream())
        .toList();
  }
}
