package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.json.DecodeException;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Converts a source's bucket policy to one that allows no more here than it did there.
///
/// An `Allow` that cannot be kept is left out, and a `Deny` is made stricter until it is valid.
final class PolicyTranslator {
  /// MinIO applies bucket policies only to anonymous requests, and names are not those of AWS's
  /// accounts. A statement that selects users could therefore admit others here.
  private static final Pattern SELECTS_USERS =
      Pattern.compile("aws:(username|userid|principal)", Pattern.CASE_INSENSITIVE);

  private static final String PRINCIPAL_TYPE = "aws:PrincipalType";
  private static final String UNTRANSLATED = "untranslated";

  /// MinIO accepts 20 KiB, but returns a policy in a longer notation.
  private static final int MAX_POLICY_BYTES = 32 * 1024;

  /// @param policy null if no statement is left
  record Translation(@Nullable String policy, List<String> omissions) {}

  private final String bucket;
  private final JsonObject original;
  private final boolean anonymousOnly;
  private final List<String> omissions = new ArrayList<>();

  private PolicyTranslator(String bucket, JsonObject original, boolean anonymousOnly) {
    this.anonymousOnly = anonymousOnly;
    this.bucket = bucket;
    this.original = original;
  }

  /// @param anonymousOnly whether the source applies the policy only to anonymous requests
  static Translation translate(String bucket, String text, boolean anonymousOnly) {
    if (text.getBytes(StandardCharsets.UTF_8).length > MAX_POLICY_BYTES) {
      throw refusal("Its policy exceeds the limit of " + MAX_POLICY_BYTES + " bytes.");
    }
    try {
      return new PolicyTranslator(bucket, new JsonObject(text), anonymousOnly).translate(text);
    } catch (DecodeException | ClassCastException | IllegalArgumentException e) {
      throw refusal("Its policy is malformed, and may deny what would be allowed here.")
          .withCause(e);
    }
  }

  private static KintsugiException refusal(String message) {
    return ImportFailures.issue(ImportIssueCode.REFUSED, message)
        .withDetails(Map.of(UNTRANSLATED, "policy"));
  }

  /// Returns whether [#translate] has thrown this.
  static boolean isRefusal(KintsugiException failure) {
    return failure.detail(UNTRANSLATED) != null;
  }

  static String denyAll(String bucket) {
    return JsonObject.of(
            "Version", "2012-10-17", "Statement", JsonArray.of(denyAllStatement(bucket)))
        .encode();
  }

  private static JsonObject denyAllStatement(String bucket) {
    var arn = "arn:aws:s3:::" + bucket;
    return JsonObject.of("Effect", "Deny", "Principal", "*", "Action", "s3:*")
        .put("Resource", JsonArray.of(arn, arn + "/*"));
  }

  private Translation translate(String text) {
    var value = original.getValue("Statement");
    var statements =
        value instanceof JsonObject only
            ? JsonArray.of(only)
            : original.getJsonArray("Statement", new JsonArray());
    var kept = new JsonArray();
    boolean denies = false;
    for (int i = 0; i < statements.size(); i++) {
      var statement = requireNonNullElse(statements.getJsonObject(i), new JsonObject());
      var name = "Statement " + (i + 1);
      if ("Allow".equals(statement.getString("Effect"))) {
        addAllow(name, statement, kept);
      } else {
        kept.add(toDeny(name, statement));
        denies = true;
      }
    }
    if (kept.isEmpty()) {
      return new Translation(null, omissions);
    }
    // Without a Deny, a key gains nothing that it could not do unsigned. Such a policy stays as it
    // is, because `mc anonymous set private` does not remove a statement that has a condition.
    if (anonymousOnly && denies) {
      for (int i = 0; i < kept.size(); i++) {
        kept.set(i, forAnonymous(kept.getJsonObject(i)));
      }
    }
    var policy = kept.equals(statements) ? text : withStatements(kept);
    BucketPolicyParser.parse(bucket, policy);
    return new Translation(policy, omissions);
  }

  /// Adapts a translation to a source with `RestrictPublicBuckets`. A statement that was left out
  /// may have made the policy public there, in which case its other Allow statements allowed
  /// nothing.
  static Translation underRestriction(String original, Translation translated) {
    var policy = translated.policy();
    if (policy == null
        || countAllowsForEveryone(policy) == 0
        || countAllowsForEveryone(policy) == countAllowsForEveryone(original)) {
      return translated;
    }
    var omissions = new ArrayList<>(translated.omissions());
    omissions.add(
        "All Allow statements were left out: RestrictPublicBuckets may cancel them at the source.");
    return new Translation(BucketPolicyParser.keepDenyStatements(policy).orElse(null), omissions);
  }

  private static long countAllowsForEveryone(String policy) {
    var value = new JsonObject(policy).getValue("Statement");
    return (value instanceof JsonArray all ? all.stream() : Stream.ofNullable(value))
        .filter(each ->
            each instanceof JsonObject statement
                && "Allow".equals(statement.getValue("Effect"))
                && (statement.containsKey("NotPrincipal")
                    || String.valueOf(statement.getValue("Principal")).contains("*")))
        .count();
  }

  private void addAllow(String name, JsonObject statement, JsonArray kept) {
    var problem =
        isForEveryone(statement.getValue("Principal"))
                && !SELECTS_USERS.matcher(statement.encode()).find()
            ? findProblem(statement)
            : "it selects users, who may be others here";
    if (problem == null) {
      kept.add(statement);
    } else {
      omissions.add(name + " (Allow) was left out: " + problem + ".");
    }
  }

  private static boolean isForEveryone(@Nullable Object principal) {
    var names =
        principal instanceof JsonObject types && types.size() == 1
            ? types.getValue("AWS")
            : principal;
    return "*".equals(names) || JsonArray.of("*").equals(names);
  }

  private JsonObject toDeny(String name, JsonObject statement) {
    var problem = findProblem(statement);
    if (problem == null) {
      return statement;
    }
    var stricter = statement.copy();
    stricter.remove("Condition");
    var change = "applies without its condition";
    if (findProblem(stricter) != null) {
      stricter.remove("NotPrincipal");
      stricter.put("Principal", "*");
      change = "applies to everyone, without a condition";
    }
    if (findProblem(stricter) != null) {
      stricter = denyAllStatement(bucket);
      change = "denies everything";
    }
    omissions.add(name + " (Deny) now " + change + ": " + problem + ".");
    return stricter;
  }

  private static JsonObject forAnonymous(JsonObject statement) {
    var limited = statement.copy();
    var conditions = limited.getJsonObject("Condition", new JsonObject());
    // Values of one key are alternatives, so a condition that uses the key already is left alone.
    var operator =
        conditions.getJsonObject("StringEquals", new JsonObject()).containsKey(PRINCIPAL_TYPE)
            ? "StringLike"
            : "StringEquals";
    conditions.put(
        operator,
        conditions.getJsonObject(operator, new JsonObject()).put(PRINCIPAL_TYPE, "Anonymous"));
    return limited.put("Condition", conditions);
  }

  private @Nullable String findProblem(JsonObject statement) {
    try {
      BucketPolicyParser.parse(bucket, withStatements(JsonArray.of(statement)));
      return null;
    } catch (IllegalArgumentException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private String withStatements(JsonArray statements) {
    var version = original.getString("Version", "2008-10-17");
    return JsonObject.of("Version", version, "Statement", statements).encode();
  }
}
