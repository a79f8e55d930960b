package io.kintsugi.common.authorization;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Translates a policy of MinIO into an access policy that allows no more than it did there.
///
/// What has no equivalent is left out of an Allow, and makes a Deny broader. Each such change is
/// reported. Lists are sorted, because MinIO exports them in a random order.
///
/// Two rules of MinIO are spelled out: `BUCKET/*` also names the bucket itself, and some actions
/// include their form for versions.
public final class MinioPolicyTranslator {
  /// An access policy, and how it differs from its source.
  ///
  /// @param notes one sentence for each way in which the result allows less
  public record Translation(String document, List<String> notes) {
    public Translation {
      notes = List.copyOf(notes);
    }
  }

  private static final String LACKS_ADMINISTRATION =
      "Its admin: actions were left out. Administration needs a token.";
  private static final String LACKS_KMS = "Its kms: actions were left out. There is no KMS here.";
  private static final String ALL_ACTIONS = "s3:*";
  private static final String ALL_RESOURCES = "arn:aws:s3:::*";
  private static final String DENIES_SHARING =
      "It cannot share objects in MinIO, so an ACL such as public-read is denied.";
  private static final String SOURCE_PREFIX = "Translated from ";
  private static final int MAX_NOTES = 10;
  private static final int MAX_QUOTED_CHARS = 80;

  /// A longer source cannot become a policy of the permitted size.
  private static final int MAX_SOURCE_CHARS = 2 * BucketPolicyParser.MAX_ACCESS_POLICY_BYTES;

  private static final Set<String> FIELDS =
      Set.of("Sid", "Effect", "Action", "NotAction", "Resource", "NotResource", "Condition");

  /// Actions of MinIO that no request here needs, so that a Deny of them can be left out.
  private static final Pattern FOREIGN_ACTION =
      Pattern.compile(
          "(admin|kms|sts|s3tables):.*|s3:(ForceDeleteBucket|ResetBucketReplicationState"
              + "|PutObjectFanOut)");

  private static final Pattern USER_VARIABLE =
      Pattern.compile("aws:user(name|id)", Pattern.CASE_INSENSITIVE);

  /// Group 1 is the bucket.
  private static final Pattern ALL_OBJECTS = Pattern.compile("(arn:aws:s3:::[^/]+)/\\**");

  /// A bucket pattern that, unlike `*-logs`, matches no objects besides those of its buckets.
  private static final Pattern PLAIN_BUCKET = Pattern.compile("[^*?]*\\**");

  private static final Map<S3Action, S3Action> INCLUDED_BY_ALLOW =
      Map.of(
          S3Action.GET_OBJECT, S3Action.GET_OBJECT_VERSION,
          S3Action.GET_OBJECT_VERSION, S3Action.GET_OBJECT,
          S3Action.DELETE_OBJECT, S3Action.DELETE_OBJECT_VERSION,
          S3Action.LIST_BUCKET, S3Action.LIST_BUCKET_VERSIONS);

  /// MinIO opens a bucket only through its policy. Whoever may not set that must not get these.
  private static final Set<S3Action> OPENS_BUCKET =
      Set.of(
          S3Action.PUT_BUCKET_ACL,
          S3Action.PUT_PUBLIC_ACCESS_BLOCK,
          S3Action.PUT_OWNERSHIP_CONTROLS);

  private final Set<String> notes = new LinkedHashSet<>();

  private MinioPolicyTranslator() {}

  /// Never fails. A policy that cannot be understood at all denies everything.
  public static Translation translate(JsonNode policy) {
    var translator = new MinioPolicyTranslator();
    var source = policy.path("Statement");
    String document = null;
    if ((source.isArray() || source.isObject()) && source.toString().length() <= MAX_SOURCE_CHARS) {
      var statements = new ArrayList<ObjectNode>();
      elements(source).forEach(each -> translator.statement(each).ifPresent(statements::add));
      if (statements.stream().anyMatch(MinioPolicyTranslator::lacksBucketPolicyForAcls)) {
        statements.add(translator.denySharing());
      }
      document = toDocument(statements);
    }
    if (document == null || !isValid(document)) {
      return new Translation(
          toDocument(List.of(denyAll())),
          List.of("It is malformed or too large, and denies everything instead."));
    }
    return new Translation(document, translator.notes.stream().limit(MAX_NOTES).toList());
  }

  /// Translates a policy that a script has sent, and may read back to compare it. The result holds
  /// the original in its `Id`, if that fits. Throws [IllegalArgumentException] if a part would be
  /// lost, other than what [#findOmissions] reports.
  public static String translateFully(String policy) {
    var source = BucketPolicyParser.readJson(policy);
    var translation = translate(source);
    var tolerated = Set.of(DENIES_SHARING, LACKS_ADMINISTRATION, LACKS_KMS);
    var losses = translation.notes().stream().filter(note -> !tolerated.contains(note)).toList();
    if (!losses.isEmpty()) {
      throw new IllegalArgumentException(
          "The policy would allow less than it says. " + String.join(" ", losses));
    }
    var document =
        ((ObjectNode) BucketPolicyParser.readJson(translation.document()))
            .put("Id", SOURCE_PREFIX + source)
            .toString();
    return isValid(document) ? document : translation.document();
  }

  /// Says which rights outside S3 a policy of MinIO does not give here. Is empty if it names none.
  public static String findOmissions(String policy) {
    return translate(BucketPolicyParser.readJson(policy)).notes().stream()
        .filter(Set.of(LACKS_ADMINISTRATION, LACKS_KMS)::contains)
        .collect(Collectors.joining(" "));
  }

  /// Returns whether the policy of a service account is absent or entirely empty, which means that
  /// the account has the rights of its parent.
  public static boolean isEmpty(JsonNode policy) {
    return policy.isMissingNode()
        || policy.isNull()
        || (policy.isObject()
            && policy.path("Version").asText().isEmpty()
            && !policy.hasNonNull("Statement"));
  }

  /// Returns whether a policy depends on the name of the caller.
  public static boolean usesUserName(String document) {
    return USER_VARIABLE.matcher(document).find();
  }

  /// Returns whether a translated or built-in policy may allow something in one of the buckets.
  /// Ignores conditions and Deny statements.
  public static boolean mayAllowIn(String document, NavigableSet<String> buckets) {
    return elements(BucketPolicyParser.readJson(document).path("Statement")).stream()
        .filter(statement -> statement.path("Effect").asText().equals("Allow"))
        .flatMap(statement ->
            statement.has("Resource") ? texts(statement.get("Resource")).stream() : Stream.of("*"))
        .map(resource -> BucketPolicyParser.pathOf(resource).split("/", 2)[0])
        .anyMatch(pattern -> {
          var start = pattern.split("[*?$]", 2)[0];
          var next = buckets.ceiling(start);
          return next != null
              && (start.equals(pattern) ? next.equals(start) : next.startsWith(start));
        });
  }

  /// Returns the original of [#translateFully], or the document if that has been edited since.
  public static String sourceOf(String document) {
    var id = BucketPolicyParser.readJson(document).path("Id").asText();
    var source = id.startsWith(SOURCE_PREFIX) ? id.substring(SOURCE_PREFIX.length()) : "";
    try {
      return translateFully(source).equals(document) ? source : document;
    } catch (IllegalArgumentException _) {
      return document;
    }
  }

  /// Returns a document as [#translate] would, whether or not it holds its original.
  public static String withoutSource(String document) {
    var source = sourceOf(document);
    return source.equals(document)
        ? document
        : translate(BucketPolicyParser.readJson(source)).document();
  }

  private Optional<ObjectNode> statement(JsonNode source) {
    boolean allow = "Allow".equals(source.path("Effect").textValue());
    var actionField = has(source, "NotAction") ? "NotAction" : "Action";
    var resourceField = has(source, "NotResource") ? "NotResource" : "Resource";
    if (!source.isObject()
        || !source.propertyStream().allMatch(MinioPolicyTranslator::isUnderstood)
        || has(source, "Action") == has(source, "NotAction")
        || (has(source, "Resource") && has(source, "NotResource"))) {
      return untranslatable(allow);
    }
    var actions = actions(texts(source.get(actionField)), allow, actionField.equals("NotAction"));
    if (actions == null) {
      return untranslatable(allow);
    }
    if (actions.isEmpty()) {
      return Optional.empty();
    }
    var result = object().put("Effect", allow ? "Allow" : "Deny");
    putAll(result, actionField, actions);
    if (!has(source, resourceField)) {
      return untranslatable(allow);
    }
    if (!putResources(result, resourceField, texts(source.get(resourceField)), allow)
        || !putConditions(result, source.path("Condition"), allow)) {
      return Optional.empty();
    }
    return isValid(toDocument(List.of(result))) ? Optional.of(result) : untranslatable(allow);
  }

  /// Policies that were copied from a bucket policy name everyone as principal. MinIO ignores that.
  private static boolean isUnderstood(Map.Entry<String, JsonNode> field) {
    var value = field.getValue();
    return FIELDS.contains(field.getKey())
        || (field.getKey().equals("Principal")
            && texts(value.has("AWS") ? value.get("AWS") : value).equals(Set.of("*")));
  }

  /// Returns whether a translated statement can leave its caller with the right to set the ACL of
  /// an object, but not the policy of its bucket. In MinIO, such a caller cannot share the object.
  private static boolean lacksBucketPolicyForAcls(ObjectNode statement) {
    boolean negated = statement.has("NotAction");
    var names = texts(statement.get(negated ? "NotAction" : "Action"));
    var named = BucketPolicyParser.parseActions(List.copyOf(names));
    var actions = negated ? EnumSet.complementOf(named) : named;
    boolean coversPolicy = actions.contains(S3Action.PUT_BUCKET_POLICY);
    boolean coversAcls = actions.contains(S3Action.PUT_OBJECT_ACL);
    var resources = statement.has("Resource") ? texts(statement.get("Resource")) : null;
    if (statement.get("Effect").asText().equals("Deny")) {
      Predicate<String> includesObjects =
          bucket ->
              bucket.endsWith("*") || texts(statement.get("Resource")).contains(bucket + "/*");
      return coversPolicy
          && (resources == null
              || resources.stream()
                  .filter(resource -> !resource.contains("/"))
                  .anyMatch(bucket -> !coversAcls || !includesObjects.test(bucket)));
    }
    return (coversAcls || actions.contains(S3Action.PUT_OBJECT_VERSION_ACL))
        && !(coversPolicy
            && !statement.has("Condition")
            && resources != null
            && resources.stream()
                .map(resource -> resource.split("/", 2)[0])
                .allMatch(bucket ->
                    resources.contains(bucket) && PLAIN_BUCKET.matcher(bucket).matches()));
  }

  private ObjectNode denySharing() {
    notes.add(DENIES_SHARING);
    var statement = denyAll().put("Action", S3Action.PUT_OBJECT_ACL.policyName());
    statement.putObject("Condition").putObject("StringNotEquals").put("s3:x-amz-acl", "private");
    return statement;
  }

  private Optional<ObjectNode> untranslatable(boolean allow) {
    notes.add(
        allow
            ? "An Allow statement was left out, because it cannot be translated."
            : "A Deny statement cannot be translated, and denies everything instead.");
    return allow ? Optional.empty() : Optional.of(denyAll());
  }

  /// Returns null if leaving out an unknown action could allow more.
  private @Nullable Set<String> actions(Set<String> names, boolean allow, boolean negated) {
    var result = new TreeSet<String>();
    var named = EnumSet.noneOf(S3Action.class);
    boolean listRestricts = allow == negated;
    for (var name : names) {
      try {
        named.addAll(BucketPolicyParser.parseActions(List.of(name)));
        result.add(name);
      } catch (IllegalArgumentException _) {
        if (listRestricts && !FOREIGN_ACTION.matcher(name).matches()) {
          return null;
        }
        if (!allow && !negated) {
          noteSelfService(name);
        }
        if (allow && !negated) {
          notes.add(
              switch (name.split(":", 2)[0]) {
                case "admin" -> LACKS_ADMINISTRATION;
                case "kms" -> LACKS_KMS;
                default -> "The action " + quote(name) + " was left out.";
              });
        }
      }
    }
    if (negated && result.isEmpty()) {
      return null;
    }
    var added = EnumSet.noneOf(S3Action.class);
    for (var action : named) {
      if (allow && !negated && INCLUDED_BY_ALLOW.containsKey(action)) {
        added.add(INCLUDED_BY_ALLOW.get(action));
      } else if (allow && negated) {
        Stream.of(S3Action.values()).filter(each -> each.isSpellingOf(action)).forEach(added::add);
      }
      if (listRestricts && action == S3Action.GET_OBJECT_VERSION) {
        added.add(S3Action.GET_OBJECT);
      }
      if (listRestricts && action == S3Action.PUT_BUCKET_POLICY) {
        added.addAll(OPENS_BUCKET);
      }
    }
    added.removeAll(named);
    added.forEach(action -> result.add(action.policyName()));
    return result;
  }

  /// MinIO lets every user do these two things, unless a policy denies them.
  private void noteSelfService(String deniedAction) {
    var pattern = WildcardPattern.compile(quote(deniedAction), true, false);
    var start = "Its Deny of " + quote(deniedAction) + " was left out, so users can ";
    if (pattern.matches("admin:CreateServiceAccount", null, new PolicyEvaluation())) {
      notes.add(start + "create keys in the dashboard.");
    }
    if (pattern.matches("admin:CreateUser", null, new PolicyEvaluation())) {
      notes.add(start + "change their dashboard password.");
    }
  }

  /// Returns false if the statement must be left out.
  private boolean putResources(ObjectNode result, String field, Set<String> source, boolean allow) {
    boolean listRestricts = allow == field.equals("NotResource");
    var resources = new TreeSet<String>();
    for (var resource : source) {
      var probe = denyAll().put("Resource", resource);
      if (isValid(toDocument(List.of(probe)))) {
        resources.add(resource);
        var objects = ALL_OBJECTS.matcher(resource);
        if (objects.matches()
            && (listRestricts || PLAIN_BUCKET.matcher(objects.group(1)).matches())) {
          resources.add(objects.group(1));
        }
        continue;
      }
      var unsupported = "The resource " + quote(resource) + " is not supported";
      if (!listRestricts) {
        notes.add(unsupported + ", and was left out.");
      } else if (allow) {
        notes.add(unsupported + ", so its Allow statement was left out.");
        return false;
      } else {
        notes.add(unsupported + ", so its Deny statement covers all resources.");
        resources.add(ALL_RESOURCES);
      }
    }
    if (resources.isEmpty()) {
      result.put("Resource", ALL_RESOURCES);
      return !allow;
    }
    putAll(result, field, resources);
    return true;
  }

  /// Returns false if the statement must be left out.
  private boolean putConditions(ObjectNode result, JsonNode source, boolean allow) {
    if (source.isMissingNode() || source.isNull() || (source.isObject() && source.isEmpty())) {
      return true;
    }
    if (!source.isObject() || !source.valueStream().allMatch(JsonNode::isObject)) {
      // The caller finds the statement invalid.
      result.set("Condition", source);
      return true;
    }
    var conditions = object();
    for (var operator : sortedFields(source).entrySet()) {
      for (var key : sortedFields(operator.getValue()).entrySet()) {
        var probe = result.deepCopy();
        probe.putObject("Condition").putObject(operator.getKey()).set(key.getKey(), key.getValue());
        // In MinIO, service accounts and temporary keys have another type than their user.
        if (!key.getKey().equalsIgnoreCase(ConditionKeys.PRINCIPAL_TYPE)
            && isValid(toDocument(List.of(probe)))) {
          putAll(
              conditions.withObjectProperty(operator.getKey()),
              key.getKey(),
              texts(key.getValue()));
          continue;
        }
        notes.add(
            "The condition %s is not supported, so its %s."
                .formatted(
                    quote(operator.getKey() + " " + key.getKey()),
                    allow ? "Allow statement was left out" : "Deny statement applies without it"));
        if (allow) {
          return false;
        }
      }
    }
    if (!conditions.isEmpty()) {
      result.set("Condition", conditions);
    }
    return true;
  }

  private static Map<String, JsonNode> sortedFields(JsonNode node) {
    var fields = new TreeMap<String, JsonNode>();
    node.forEachEntry(fields::put);
    return fields;
  }

  private static boolean has(JsonNode statement, String field) {
    var value = statement.path(field);
    return value.isTextual() || !value.isEmpty();
  }

  private static List<JsonNode> elements(JsonNode node) {
    return node.isArray() ? node.valueStream().toList() : List.of(node);
  }

  private static Set<String> texts(JsonNode node) {
    return elements(node).stream()
        .map(JsonNode::asText)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static void putAll(ObjectNode target, String field, Set<String> values) {
    var array = target.putArray(field);
    values.forEach(array::add);
  }

  private static String quote(String text) {
    return text.length() > MAX_QUOTED_CHARS ? text.substring(0, MAX_QUOTED_CHARS) + "..." : text;
  }

  private static ObjectNode object() {
    return JsonNodeFactory.instance.objectNode();
  }

  private static ObjectNode denyAll() {
    return object().put("Effect", "Deny").put("Action", ALL_ACTIONS).put("Resource", ALL_RESOURCES);
  }

  /// MinIO replaces variables in a policy of any version.
  private static String toDocument(List<ObjectNode> statements) {
    var document = object().put("Version", "2012-10-17");
    document.putArray("Statement").addAll(statements);
    return document.toString();
  }

  private static boolean isValid(String document) {
    try {
      BucketPolicyParser.parseAccessPolicy(document);
      return true;
    } catch (IllegalArgumentException _) {
      return false;
    }
  }
}
