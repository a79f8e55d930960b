package io.kintsugi.metadata.catalog.retention;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.LifecycleDocument;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class TransitionPlanTest {
  private static final long DAY = Duration.ofDays(1).toMillis();
  private static final ErasureLayout LAYOUT = new ErasureLayout(2, 1);
  private static final List<String> NAMES = List.of("fast", "warm", "cold", "cloud");
  private static final StorageClasses CLASSES =
      new StorageClasses(
          List.of(
              StorageClass.of("fast", List.of(), LAYOUT)
                  .withOverflow(new StorageClass.Overflow("warm", 80)),
              StorageClass.of("warm", List.of(), LAYOUT),
              StorageClass.of("cold", List.of(), LAYOUT).withS3Names(List.of("GLACIER")),
              StorageClass.of("cloud", List.of(), LAYOUT)));

  private static RetentionRule rule(String prefix, StorageTransition... transitions) {
    return new RetentionRule(
        prefix, true, prefix, null, null, 0, false, null, null, null, false, List.of(transitions));
  }

  private static StorageTransition after(int days, String name) {
    return StorageTransition.ofCurrent(name, days * DAY);
  }

  private static TransitionPlan plan(@Nullable String minimum, List<RetentionRule> rules) {
    return new TransitionPlan(
        new RetentionPolicy(1, rules, 1, 1, 1, 1, new LifecycleDocument("", minimum)),
        new BucketClasses(CLASSES, StorageClass.STANDARD, LAYOUT, null, Map.of()),
        new ClassApprovals(NAMES, List.of()));
  }

  private static TransitionPlan plan(RetentionRule... rules) {
    return plan(null, List.of(rules));
  }

  private static ExpiryCandidate name(ExpiryKind kind, String key, long sizeBytes) {
    return new ExpiryCandidate(
        kind, key, new UUID(0, 0), "", sizeBytes, Instant.EPOCH, 0, Map.of());
  }

  private static List<ExpiryCandidate> objects(String... keys) {
    return List.of(keys).stream().map(key -> name(ExpiryKind.OBJECTS, key, 1 << 20)).toList();
  }

  private static TrustedTime day(int day) {
    return TrustedTime.confirmed(Instant.ofEpochMilli(day * DAY));
  }

  @Test
  void dataGoesToTheLastClassThatIsDueForAllItsNames() {
    var plan =
        plan(
            rule("a", after(90, "GLACIER")),
            rule("", after(30, "Warm")),
            rule("b", after(200, "cold")));

    assertThat(plan.decide(null, objects("a"), day(29)))
        .isEqualTo(new TransitionPlan.Decision(null, day(30).now(), null));
    assertThat(plan.decide(null, objects("a"), day(30)))
        .isEqualTo(new TransitionPlan.Decision("warm", day(90).now(), null));
    assertThat(plan.decide(null, objects("a"), day(90)))
        .isEqualTo(new TransitionPlan.Decision("cold", null, null));
    assertThat(plan.decide(null, objects("a", "b"), day(90)))
        .isEqualTo(new TransitionPlan.Decision("warm", day(200).now(), null));
    assertThat(plan.decide("warm", objects("a", "b"), day(200)).target()).isEqualTo("cold");
  }

  @Test
  void replacedVersionDoesNotReturnToAnEarlierClass() {
    var plan =
        plan(
            rule(
                "",
                after(90, "cold"),
                StorageTransition.ofNoncurrent("warm", 0, 0),
                StorageTransition.ofNoncurrent("cold", 60 * DAY, 0)));
    var replaced = List.of(name(ExpiryKind.NONCURRENT_VERSIONS, "a", 1 << 20));

    assertThat(plan.decide(null, replaced, day(1)).target()).isEqualTo("warm");
    assertThat(plan.decide("cold", replaced, day(1)).target()).isNull();
  }

  @Test
  void smallObjectsStayUnlessTheHeaderLetsThemGoToGlacier() {
    var small = List.of(name(ExpiryKind.OBJECTS, "a", (128 << 10) - 1));
    var rules = List.of(rule("", after(0, "warm"), after(9, "GLACIER")));
    var varies = plan(LifecycleDocument.MINIMUM_VARIES, rules);

    assertThat(plan(null, rules).decide(null, small, day(9)).target()).isNull();
    assertThat(varies.decide(null, small, day(8)).target()).isNull();
    assertThat(varies.decide(null, small, day(9)).target()).isEqualTo("cold");
  }

  @Test
  void dateThatHasJumpedMakesNothingDue() {
    var jumped = new TrustedTime(day(10).now(), day(400).now(), day(400).now());
    var byDate = new StorageTransition("cold", false, 0, day(300).now(), 0);

    assertThat(plan(rule("", after(30, "warm"), byDate)).decide(null, objects("a"), jumped))
        .isEqualTo(new TransitionPlan.Decision(null, day(30).now(), null));
  }

  @Test
  void randomRulesAndOverflowsNeverTakeDataToAClassTwice() {
    var random = new Random(1);
    int moves = 0;
    for (int round = 0; round < 500; round++) {
      var rules =
          IntStream.range(0, 5)
              .mapToObj(_ ->
                  rule(
                      List.of("", "a", "b").get(random.nextInt(3)),
                      after(random.nextInt(8), NAMES.get(random.nextInt(4)))))
              .toList();
      var plan = plan(null, rules);
      var names = random.nextBoolean() ? objects("a") : objects("a", "b");
      var visited = new ArrayList<String>();
      for (int step = 0; step < 30; step++) {
        var assigned = visited.isEmpty() ? null : visited.getLast();
        var target = plan.decide(assigned, names, day(step / 3)).target();
        if (target != null) {
          visited.add(target);
        } else if ("fast".equals(assigned) && random.nextBoolean()) {
          visited.add("warm");
        }
      }
      assertThat(visited).as("%s for %d names", rules, names.size()).doesNotHaveDuplicates();
      moves += visited.size();
    }
    assertThat(moves).isGreaterThan(500);
  }
}
