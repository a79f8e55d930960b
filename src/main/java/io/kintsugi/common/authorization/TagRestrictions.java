package io.kintsugi.common.authorization;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Compares sets of tags by what policies make of them, so that a restore undoes no restriction.
///
/// One set *opens* an object more than another if only it meets the tag conditions of some Allow
/// statement, or only the other meets those of some Deny statement.
///
/// Users write the policies of their own keys. What such a policy asks for therefore never undoes a
/// restriction of the bucket's policy or of a named one.
@Pure
public final class TagRestrictions {
  private record TagTest(boolean allow, List<PolicyCondition> conditions) {
    boolean opens(Map<String, String> tags, String user) {
      var evaluation = new PolicyEvaluation();
      boolean met =
          conditions.stream()
              .allMatch(
                  c -> c.isMet(ConditionValues.optional(tags.get(tagOf(c))), user, evaluation));
      return met == allow;
    }
  }

  /// The tests by rank: those of the shared policies, then the Deny statements of single keys, and
  /// then their Allow statements.
  private final List<List<TagTest>> ranks;

  private final Set<String> sharedKeys;
  private final Set<String> testedKeys;

  /// @param shared the policy of the bucket and the named access policies
  /// @param ofKeys the policies of single keys and tokens
  public TagRestrictions(List<BucketPolicy> shared, List<BucketPolicy> ofKeys) {
    var byEffect = testsOf(ofKeys).stream().collect(Collectors.partitioningBy(TagTest::allow));
    ranks =
        List.of(
            testsOf(shared),
            byEffect.getOrDefault(false, List.of()),
            byEffect.getOrDefault(true, List.of()));
    sharedKeys = keysOf(ranks.getFirst().stream());
    testedKeys = keysOf(ranks.stream().flatMap(List::stream));
  }

  /// Reduces a valid access policy to what this class reads: the effects and their conditions on
  /// tags. Returns null if it has no such condition.
  public static @Nullable String reduce(String policy) {
    var root = BucketPolicyParser.readJson(policy);
    var reduced = JsonNodeFactory.instance.objectNode();
    if (root.has("Version")) {
      reduced.set("Version", root.get("Version"));
    }
    var tests = reduced.putArray("Statement");
    var statements = root.path("Statement");
    for (var statement : statements.isArray() ? statements : List.of(statements)) {
      var conditions = reduced.objectNode();
      for (var operator : statement.path("Condition").properties()) {
        for (var key : operator.getValue().properties()) {
          if (ConditionKeys.normalize(key.getKey()).startsWith(ConditionKeys.EXISTING_TAG_PREFIX)) {
            conditions.withObjectProperty(operator.getKey()).set(key.getKey(), key.getValue());
          }
        }
      }
      if (!conditions.isEmpty()) {
        tests
            .addObject()
            .put("Effect", statement.path("Effect").asText())
            .put("Action", "s3:GetObject")
            .put("Resource", "*")
            .set("Condition", conditions);
      }
    }
    return tests.isEmpty() ? null : reduced.toString();
  }

  private static List<TagTest> testsOf(List<BucketPolicy> policies) {
    return policies.stream()
        .flatMap(p -> Stream.concat(p.allowStatements().stream(), p.denyStatements().stream()))
        .map(statement ->
            new TagTest(
                statement.allow(),
                statement.conditions().stream().filter(PolicyCondition::usesExistingTag).toList()))
        .filter(test -> !test.conditions().isEmpty())
        .toList();
  }

  private static Set<String> keysOf(Stream<TagTest> tests) {
    return tests
        .flatMap(test -> test.conditions().stream())
        .map(TagRestrictions::tagOf)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static String tagOf(PolicyCondition condition) {
    return condition.key().substring(ConditionKeys.EXISTING_TAG_PREFIX.length());
  }

  /// Returns the tags for restored data that has had other tags since. If the old ones would open
  /// anything again, those that policies test stay as they were last.
  public Map<String, String> afterRetagging(Map<String, String> old, Map<String, String> latest) {
    var shared = ranks.getFirst();
    var result = opensMore(shared, old, latest) ? take(old, latest, sharedKeys) : old;
    if (opensMore(result, latest)) {
      for (var key : differingKeys(result, latest)) {
        var next = take(result, latest, List.of(key));
        result = opensMore(shared, next, result) ? result : next;
      }
    }
    return result;
  }

  private List<String> differingKeys(Map<String, String> tags, Map<String, String> other) {
    return testedKeys.stream()
        .filter(key -> !Objects.equals(tags.get(key), other.get(key)))
        .toList();
  }

  /// Returns the tags for restored data that other content has replaced. It takes those tags of
  /// that content which only restrict, because an attacker may have written it.
  public Map<String, String> afterOverwrite(Map<String, String> old, Map<String, String> latest) {
    var result = old;
    for (var tested : List.of(sharedKeys, testedKeys)) {
      result = takeStricter(result, latest, tested.stream().filter(latest::containsKey).toList());
    }
    return result;
  }

  private Map<String, String> takeStricter(
      Map<String, String> old, Map<String, String> latest, List<String> keys) {
    var result = stricter(old, take(old, latest, keys));
    for (var key : keys) {
      result = stricter(result, take(result, latest, List.of(key)));
    }
    return result;
  }

  /// Returns whether a copy with these tags would be more open than with the rest of its source's,
  /// or than with any that a rejoin has kept for the source.
  public boolean lacksRestriction(
      Map<String, String> tags,
      Map<String, String> sourceTags,
      List<Map<String, String>> formerTags) {
    var complete = new HashMap<>(sourceTags);
    complete.putAll(tags);
    return opensMore(tags, complete)
        || formerTags.stream().anyMatch(former -> opensMore(tags, former));
  }

  private Map<String, String> stricter(Map<String, String> present, Map<String, String> other) {
    for (var tests : ranks) {
      if (opensMore(tests, other, present)) {
        return present;
      }
      if (opensMore(tests, present, other)) {
        return other;
      }
    }
    return present;
  }

  private static Map<String, String> take(
      Map<String, String> tags, Map<String, String> from, Collection<String> keys) {
    var result = new HashMap<>(tags);
    keys.forEach(key -> result.compute(key, (_, _) -> from.get(key)));
    return result;
  }

  private boolean opensMore(Map<String, String> tags, Map<String, String> other) {
    return ranks.stream().anyMatch(tests -> opensMore(tests, tags, other));
  }

  /// A condition can compare a tag with the caller's name, so each value is tried as that name.
  private static boolean opensMore(
      List<TagTest> tests, Map<String, String> tags, Map<String, String> other) {
    if (tags.equals(other)) {
      return false;
    }
    var users = new HashSet<>(tags.values());
    users.addAll(other.values());
    return tests.stream()
        .anyMatch(test ->
            users.stream().anyMatch(user -> test.opens(tags, user) && !test.opens(other, user)));
  }
}
