package io.kintsugi.metadata.catalog.retention;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.LifecycleDocument;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides which storage class the transitions of a bucket give to some data, and when.
///
/// The transitions that select a version put their classes in an order: `warm` after 30 days comes
/// before `cold` after 90. The data goes to the last class that is due. Data that has been assigned
/// a class never goes to one from which that order and the overflows lead to its own, so they
/// cannot pass it back and forth.
final class TransitionPlan {
  /// As in S3, smaller objects stay unless the rule's filter has a size.
  static final long DEFAULT_MINIMUM_BYTES = 128 << 10;

  /// When to look again at data that should be gone by then.
  static final Duration RECHECK_DELAY = Duration.ofDays(1);

  private static final Set<String> WITHOUT_MINIMUM = Set.of("GLACIER", "DEEP_ARCHIVE");

  /// What to do with some data.
  ///
  /// @param target the class to assign now, if any
  /// @param next the trusted time at which to decide again, if the data is unchanged until then
  /// @param refused a class that is due, but that survives fewer losses without anybody having
  ///   accepted that
  record Decision(@Nullable String target, @Nullable Instant next, @Nullable String refused) {
    static final Decision NEVER = new Decision(null, null, null);
  }

  private record Step(
      RetentionRule rule, StorageTransition transition, String target, long minimumBytes) {
    boolean selects(ExpiryCandidate name) {
      return name.sizeBytes() >= minimumBytes
          && rule.selects(name.key(), name.sizeBytes(), name.attributes());
    }

    boolean appliesTo(ExpiryCandidate name) {
      return transition.noncurrent()
          ? name.kind() == ExpiryKind.NONCURRENT_VERSIONS
              && name.noncurrentCount() >= transition.keepNoncurrent()
          : name.kind() == ExpiryKind.OBJECTS;
    }

    /// Not positive once it is due. A version may be dated a moment after the trusted time.
    Duration timeLeft(ExpiryCandidate name, TrustedTime time) {
      if (transition.at() != null) {
        return Duration.between(time.now(), transition.at());
      }
      var age = time.ageOf(name.since());
      return Duration.ofMillis(transition.afterMillis())
          .minus(age.isNegative() ? Duration.ZERO : age);
    }
  }

  private final List<RetentionRule> rules;
  private final BucketClasses bucket;
  private final List<String> accepted;
  private final List<Step> steps = new ArrayList<>();
  private final Set<String> warnings = new TreeSet<>();
  private final String digest;

  /// Leaves out the transitions whose class does not exist or may not be used.
  TransitionPlan(RetentionPolicy policy, BucketClasses bucket, ClassApprovals approvals) {
    this.bucket = bucket;
    accepted = approvals.accepted();
    rules = policy.rules().stream().filter(RetentionRule::enabled).toList();
    for (var rule : rules) {
      for (var transition : rule.transitions()) {
        var target = bucket.classes().resolve(transition.storageClass());
        if (target == null) {
          warnings.add(
              TransitionReview.describeUnknown(StorageClass.normalize(transition.storageClass())));
        } else if (bucket.isOpenToOwner(target) || approvals.permitted().contains(target)) {
          steps.add(new Step(rule, transition, target, minimumBytes(policy, rule, transition)));
        } else {
          warnings.add(TransitionReview.describeRestricted(target));
        }
      }
    }
    digest = computeDigest();
  }

  private static long minimumBytes(
      RetentionPolicy policy, RetentionRule rule, StorageTransition transition) {
    var filter = requireNonNullElse(rule.filter(), RetentionFilter.NONE);
    var document = policy.document();
    boolean lifted =
        document != null
            && LifecycleDocument.MINIMUM_VARIES.equals(document.transitionMinimumSize())
            && WITHOUT_MINIMUM.contains(transition.storageClass().toUpperCase(Locale.ROOT));
    return lifted || filter.largerThanBytes() != null || filter.smallerThanBytes() != null
        ? 1
        : DEFAULT_MINIMUM_BYTES;
  }

  BucketClasses bucket() {
    return bucket;
  }

  boolean isEmpty() {
    return steps.isEmpty();
  }

  /// Returns the rules that can move a version of this phase.
  List<RetentionRule> rulesFor(SweepPhase phase) {
    return steps.stream()
        .filter(step -> step.transition().noncurrent() == (phase == SweepPhase.NONCURRENT))
        .map(Step::rule)
        .distinct()
        .toList();
  }

  /// Returns the numbers of noncurrent versions that some transition spares.
  List<Integer> keepCounts() {
    return steps.stream()
        .map(step -> step.transition().keepNoncurrent())
        .filter(keep -> keep > 0)
        .distinct()
        .toList();
  }

  /// Changes with everything but the time and the data that can make a transition due. A change of
  /// an expiry leaves it alone.
  String digest() {
    return digest;
  }

  /// Says why transitions were left out.
  List<String> warnings() {
    return warnings.stream().limit(TransitionReview.MAX_WARNINGS).toList();
  }

  private String computeDigest() {
    var facts = new ArrayList<String>();
    for (var step : steps) {
      var rule = step.rule();
      facts.add(
          "%s %s %s %s %d %s %s"
              .formatted(
                  rule.prefix(),
                  rule.filter(),
                  step.transition(),
                  step.target(),
                  step.minimumBytes(),
                  accepted.contains(step.target())
                      ? List.of()
                      : bucket.listSaferThan(step.target()),
                  bucket.classes().overflowChain(step.target())));
    }
    facts.sort(null);
    return Digests.sha256Hex(bucket.bucketClass() + " " + facts);
  }

  /// Returns whether a transition can become due for this version without a change to it.
  boolean mayMove(ExpiryCandidate name) {
    return steps.stream().anyMatch(step -> step.appliesTo(name) && step.selects(name));
  }

  /// Decides for data whose live versions are `names`. It goes only to a class that all have
  /// reached.
  ///
  /// @param assigned the class that the data has been given, or null if it follows its bucket
  Decision decide(@Nullable String assigned, List<ExpiryCandidate> names, TrustedTime time) {
    if (names.isEmpty() || !names.stream().allMatch(this::mayMove)) {
      return Decision.NEVER;
    }
    List<String> reached = null;
    Instant next = null;
    for (var name : names) {
      var ordered =
          steps.stream()
              .filter(step -> step.selects(name))
              .sorted(
                  Comparator.comparing((Step step) -> step.timeLeft(name, time))
                      .thenComparing(Step::target))
              .toList();
      var due = new ArrayList<String>();
      for (var step : ordered) {
        var left = step.timeLeft(name, time);
        if (!step.appliesTo(name) || due.contains(step.target())) {
          continue;
        }
        if (left.isPositive()) {
          next = earlier(next, time.now().plus(left));
          break;
        }
        due.add(step.target());
      }
      due.removeIf(target -> assigned != null && isStepBack(assigned, target, ordered));
      reached = reached == null ? due : reached.stream().filter(due::contains).toList();
    }
    return choose(assigned, requireNonNullElse(reached, List.of()), names, time, next);
  }

  private Decision choose(
      @Nullable String assigned,
      List<String> reached,
      List<ExpiryCandidate> names,
      TrustedTime time,
      @Nullable Instant next) {
    var source = requireNonNullElse(assigned, bucket.bucketClass());
    String refused = null;
    for (var target : reached.reversed()) {
      if (target.equals(assigned)) {
        break;
      }
      if (bucket.describeLoss(source, target) != null && !accepted.contains(target)) {
        refused = target;
      } else if (names.stream().allMatch(name -> name.isDueForDeletion(rules, time))) {
        return new Decision(null, time.now().plus(RECHECK_DELAY), null);
      } else {
        return new Decision(target, next, refused);
      }
    }
    return new Decision(null, next, refused);
  }

  /// Returns whether transitions and overflows lead from `target` to `assigned`. The transitions of
  /// current versions count for a noncurrent one too, and vice versa.
  private boolean isStepBack(String assigned, String target, List<Step> ordered) {
    var orders =
        ordered.stream()
            .collect(
                Collectors.partitioningBy(
                    step -> step.transition().noncurrent(),
                    Collectors.mapping(Step::target, Collectors.toCollection(LinkedHashSet::new))))
            .values();
    var reachable = new ArrayList<>(List.of(target));
    for (int i = 0; i < reachable.size(); i++) {
      var from = reachable.get(i);
      var later =
          orders.stream().flatMap(order -> order.stream().dropWhile(name -> !name.equals(from)));
      reachable.addAll(
          Stream.concat(later, bucket.classes().overflowChain(from).stream())
              .filter(name -> !reachable.contains(name))
              .distinct()
              .toList());
    }
    return !target.equals(assigned) && reachable.contains(assigned);
  }

  private static Instant earlier(@Nullable Instant first, Instant second) {
    return first != null && first.isBefore(second) ? first : second;
  }
}
