package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.RuleAuthor;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.KintsugiException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Judges the classes that the transitions of a policy name.
///
/// Only a new or changed transition is refused. A client that adds one rule sends the others back,
/// and they may come from an administrator, an import or another site.
final class TransitionReview {
  static final int MAX_WARNINGS = 20;

  /// What a transition does, whatever its rule is called and expires.
  private record Effect(
      String prefix, @Nullable RetentionFilter filter, StorageTransition transition) {}

  /// Covers the transitions to one class. Comparing these instead of all pairs of transitions errs
  /// only towards asking for an acceptance.
  ///
  /// @param first the earliest point in the life of a version at which it goes there
  private record Span(String commonPrefix, long first, long last) {
    private static final long REPLACED = 1L << 50;

    static Span of(Effect effect) {
      var transition = effect.transition();
      long point = transition.afterMillis() + (transition.noncurrent() ? REPLACED : 0);
      return transition.at() == null
          ? new Span(effect.prefix(), point, point)
          : new Span(effect.prefix(), 0, REPLACED);
    }

    Span merge(Span other) {
      int length = 0;
      int limit = Math.min(commonPrefix.length(), other.commonPrefix.length());
      while (length < limit && commonPrefix.charAt(length) == other.commonPrefix.charAt(length)) {
        length++;
      }
      return new Span(
          commonPrefix.substring(0, length),
          Math.min(first, other.first),
          Math.max(last, other.last));
    }

    boolean mayPrecede(Span other) {
      return first <= other.last
          && (commonPrefix.startsWith(other.commonPrefix)
              || other.commonPrefix.startsWith(commonPrefix));
    }
  }

  private record Weakening(String source, String loss) {}

  private final StorageClasses classes;
  private final List<BucketClasses> buckets;
  private final List<RetentionRule> before;
  private final ClassApprovals approvals;

  /// Creates a review of changes to one policy.
  ///
  /// @param buckets one of each kind of bucket that the policy governs
  /// @param before the stored rules, to which `approvals` belong
  TransitionReview(
      StorageClasses classes,
      List<BucketClasses> buckets,
      List<RetentionRule> before,
      ClassApprovals approvals) {
    this.classes = classes;
    this.buckets = buckets;
    this.before = before;
    this.approvals = approvals;
  }

  /// Throws if a new transition names a class that does not exist or that the author may not use.
  void requireUsable(List<RetentionRule> rules, RuleAuthor author) {
    var named = listNamedClasses(before);
    for (var rule : rules) {
      for (var transition : rule.transitions()) {
        if (!named.contains(nameOf(transition))) {
          classes.require(transition.storageClass());
        }
      }
    }
    listNewEffects(rules)
        .forEach(effect ->
            classes.requireUsable(author.principal(), effect.transition().storageClass()));
  }

  /// Throws if the change newly sends data to a class that survives fewer losses, unless that is
  /// accepted.
  void requireAccepted(List<RetentionRule> rules, RuleAuthor author) {
    var added = listNewEffects(rules).stream().map(effect -> nameOf(effect.transition())).toList();
    var known = findWeakerClasses(before).keySet();
    var consequences = new ArrayList<String>();
    findWeakerClasses(rules)
        .forEach((target, weakening) -> {
          if (!approvals.accepted().contains(target)
              && (added.contains(target) || !known.contains(target))) {
            consequences.add(
                "The rules would move data from storage class %s to %s, where it survives %s."
                    .formatted(weakening.source(), target, weakening.loss()));
          }
        });
    if (!consequences.isEmpty()) {
      var consequence = String.join(" ", consequences);
      if (!AccessPolicy.isAdministratorOrRootKey(author.principal())) {
        throw KintsugiException.forbidden(consequence + " Only an administrator can accept that.");
      }
      author.accepted().require(Risk.WEAKER_CLASS, consequence);
    }
  }

  /// Returns the approvals for rules that the author saves. One ends with the last rule that names
  /// its class.
  ClassApprovals approve(List<RetentionRule> rules, @Nullable RuleAuthor author) {
    return author == null
        ? approve(rules, _ -> false, false)
        : approve(
            rules,
            name -> classes.resolve(name) != null && classes.mayUse(author.principal(), name),
            author.accepted().contains(Risk.WEAKER_CLASS)
                && AccessPolicy.isAdministratorOrRootKey(author.principal()));
  }

  /// Only an administrator restores a backup, and its classes may come back after its rules.
  ClassApprovals approveRestored(List<RetentionRule> rules) {
    return approve(rules, _ -> true, false);
  }

  private ClassApprovals approve(
      List<RetentionRule> rules, Predicate<String> mayUse, boolean acceptsRisk) {
    var named = listNamedClasses(rules);
    return new ClassApprovals(
        named.stream().filter(mayUse.or(approvals.permitted()::contains)).toList(),
        named.stream().filter(name -> acceptsRisk || approvals.accepted().contains(name)).toList());
  }

  /// Says which transitions of the enabled rules would move nothing under these approvals, and why.
  List<String> listWarnings(List<RetentionRule> rules, ClassApprovals granted) {
    var warnings = new ArrayList<String>();
    var spans = toSpans(rules);
    spans.forEach((name, span) -> {
      if (classes.resolve(name) == null) {
        warnings.add(describeUnknown(name));
      } else if (!granted.permitted().contains(name)
          && !buckets.stream().allMatch(bucket -> bucket.isOpenToOwner(name))) {
        warnings.add(describeRestricted(name));
      }
      for (var later : classes.overflowChain(name)) {
        var other = spans.get(later);
        if (other != null && other.mayPrecede(span) && other.last() < span.first()) {
          warnings.add(
              "Data in storage class %s does not move to %s, which overflows into it."
                  .formatted(later, name));
        }
      }
    });
    findWeakerClasses(rules)
        .forEach((target, weakening) -> {
          if (!granted.accepted().contains(target)) {
            warnings.add(describeUnaccepted(weakening.source(), target));
          }
        });
    return warnings.stream().limit(MAX_WARNINGS).toList();
  }

  static String describeUnknown(String name) {
    return "Storage class %s does not exist here, so transitions to it move nothing. Expiry is not affected."
        .formatted(name);
  }

  static String describeRestricted(String name) {
    return "Transitions to storage class %s move nothing until the bucket's owner may use it, or an administrator saves the rules here."
        .formatted(name);
  }

  static String describeUnaccepted(String source, String target) {
    return "Data in storage class %s does not move to %s, which survives fewer losses, until an administrator saves the rules and accepts the risk weaker-class."
        .formatted(source, target);
  }

  /// Finds the classes that would get data from a safer one.
  private Map<String, Weakening> findWeakerClasses(List<RetentionRule> rules) {
    var spans = toSpans(rules);
    spans.keySet().removeIf(name -> classes.resolve(name) == null);
    var found = new TreeMap<String, Weakening>();
    for (var bucket : buckets) {
      spans.forEach((target, span) -> {
        for (var source : bucket.listSaferThan(target)) {
          var earlier = spans.get(source);
          if (source.equals(bucket.bucketClass())
              || (earlier != null && earlier.mayPrecede(span))) {
            found.putIfAbsent(
                target,
                new Weakening(source, Objects.requireNonNull(bucket.describeLoss(source, target))));
          }
        }
      });
    }
    return found;
  }

  private Map<String, Span> toSpans(List<RetentionRule> rules) {
    var spans = new TreeMap<String, Span>();
    listEffects(rules)
        .forEach(effect -> spans.merge(nameOf(effect.transition()), Span.of(effect), Span::merge));
    return spans;
  }

  private List<Effect> listNewEffects(List<RetentionRule> rules) {
    var known = new HashSet<>(listEffects(before));
    return listEffects(rules).stream().filter(effect -> !known.contains(effect)).toList();
  }

  private static List<Effect> listEffects(List<RetentionRule> rules) {
    return rules.stream()
        .filter(RetentionRule::enabled)
        .flatMap(rule ->
            rule.transitions().stream()
                .map(transition -> new Effect(rule.prefix(), rule.filter(), transition)))
        .toList();
  }

  private Set<String> listNamedClasses(List<RetentionRule> rules) {
    var names = new TreeSet<String>();
    rules.forEach(rule -> rule.transitions().forEach(transition -> names.add(nameOf(transition))));
    return names;
  }

  private String nameOf(StorageTransition transition) {
    var name = transition.storageClass();
    return Objects.requireNonNullElse(classes.resolve(name), StorageClass.normalize(name));
  }
}
