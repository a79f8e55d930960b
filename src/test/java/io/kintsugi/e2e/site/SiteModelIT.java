package io.kintsugi.e2e.site;

import io.kintsugi.e2e.site.SiteModel.Step;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningSite;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Takes two real sites through every step of [SiteModel] (F6). A seed fixes the order, but not the
/// timing. To narrow a failure down, use `-Dkintsugi.sites.steps=CUT_LINE,FORCED_SWITCH`.
@Tag("long")
@ExtendWith(NodeLogs.class)
class SiteModelIT {
  private static final long FIRST_SEED = Long.getLong("kintsugi.model.first", 1);
  private static final int SEEDS = Integer.getInteger("kintsugi.model.seeds", 1);
  private static final String STEPS = System.getProperty("kintsugi.sites.steps", "");

  static LongStream seeds() {
    return LongStream.range(FIRST_SEED, FIRST_SEED + SEEDS);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void noAcknowledgedVersionVanishes(long seed, @TempDir Path directory) throws Exception {
    // The first values of Random are nearly equal for consecutive seeds.
    var random = new Random(new SplittableRandom(seed).nextLong());
    var current = "the first copy";
    try (var a = new RunningSite(directory.resolve("a"));
        var b = new RunningSite(directory.resolve("b"))) {
      var model = new SiteModel(a, b, random);
      model.populate();
      for (var step : plan(random)) {
        current = step.name();
        System.out.printf("%s Step %s %s%n", Instant.now(), step, model.summarize());
        model.apply(step);
      }
      current = "the final check";
      model.assertDataIntact();
      model.assertReplicaSurvivesReinstalledPrimary();
      System.out.printf("%s Seed %d passed %s%n", Instant.now(), seed, model.summarize());
    } catch (Exception | AssertionError failure) {
      throw new AssertionError(
          "Failed in %s. Repeat with 'bin/torture sites 1 %d'.".formatted(current, seed), failure);
    }
  }

  private static List<Step> plan(Random random) {
    if (!STEPS.isEmpty()) {
      return Arrays.stream(STEPS.split(",", -1)).map(Step::valueOf).toList();
    }
    var steps = Arrays.asList(Step.values());
    Collections.shuffle(steps, random);
    return steps;
  }
}
