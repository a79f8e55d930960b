package io.kintsugi.common.authorization;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kintsugi.contract.access.Principal;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MinioPolicyTranslatorTest {
  private static final String ALLOW_ALL = "{'Effect':'Allow','Action':['s3:*'],'Resource':['@*']}";

  private static MinioPolicyTranslator.Translation translate(String statements) throws IOException {
    var text = "{'Statement':[" + statements.replace("@", "arn:aws:s3:::") + "]}";
    return MinioPolicyTranslator.translate(new JsonMapper().readTree(text.replace('\'', '"')));
  }

  /// Returns the requests for the bucket `bkt` and its key `d/k` that the translation allows.
  private static String allowed(MinioPolicyTranslator.Translation translation) {
    var caller =
        new Principal("ann", "KEY", List.of(), Map.of(), null)
            .withAttachedPolicies(List.of(translation.document()));
    var actions = new LinkedHashMap<String, S3Action>();
    actions.put("list", S3Action.LIST_BUCKET);
    actions.put("versions", S3Action.LIST_BUCKET_VERSIONS);
    actions.put("get", S3Action.GET_OBJECT);
    actions.put("getv", S3Action.GET_OBJECT_VERSION);
    actions.put("delv", S3Action.DELETE_OBJECT_VERSION);
    actions
        .values()
        .removeIf(action -> {
          var key = action.scope() == S3Action.Scope.BUCKET ? null : "d/k";
          var request = new AccessRequest(caller, action, "bkt", key, _ -> List.of());
          return !BucketAccessRules.DEFAULT.decide(request, Map.of()).isAllowed();
        });
    return String.join(" ", actions.keySet());
  }

  /// The expected results are those of a real MinIO. A Deny is combined with an Allow of
  /// everything.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          Allow | 's3:*'                                          | bkt/*   | list versions get getv delv
          Allow | 's3:*'                                          | bkt     | list versions
          Allow | 's3:*'                                          | bkt/d/* | get getv delv
          Allow | 's3:GetObject','s3:DeleteObject','s3:ListBucket' | *       | list versions get getv delv
          Deny  | 's3:*'                                          | bkt/*   | ""
          Deny  | 's3:*'                                          | bkt/    | get getv delv
          Deny  | 's3:*'                                          | bkt/d/* | list versions
          Deny  | 's3:GetObjectVersion'                           | *       | list versions delv
          """)
  void translationDecidesLikeMinio(String effect, String actions, String resource, String expected)
      throws IOException {
    var statement =
        "{'Effect':'%s','Action':[%s],'Resource':['@%s']}".formatted(effect, actions, resource);
    var translation = translate(effect.equals("Deny") ? ALLOW_ALL + "," + statement : statement);
    assertThat(allowed(translation)).isEqualTo(expected);
    assertThat(translation.notes()).allMatch(note -> note.contains("ACL"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "'Action':'s3:*','Resource':'@*','Condition':{'StringEquals':{'aws:groups':'x'}}",
        "'Action':'s3:*','Resource':'@*','Condition':{'BinaryEquals':{'s3:prefix':'x'}}",
        "'Action':'s3:*','Resource':'@*','Condition':{'StringLike':{'aws:principaltype':'User'}}",
        "'Action':'s3:*','Resource':'@*','Condition':'x'",
        "'Action':'s3:*','Resource':'@bkt/${jwt:sub}/*'",
        "'Action':'s3:*','NotResource':'@bkt/${jwt:sub}/*'",
        "'Action':'s3:*','Resource':'@*','Future':1",
        "'Action':'s3:Future','Resource':'@*'",
        "'NotAction':'s3:Future','Resource':'@*'",
        "'Action':'s3:*'"
      })
  void unsupportedElementRemovesAnAllowAndBroadensADeny(String elements) throws IOException {
    for (var prefix : List.of("{'Effect':'Allow',", ALLOW_ALL + ",{'Effect':'Deny',")) {
      var translation = translate(prefix + elements + "}");
      assertThat(allowed(translation)).isEmpty();
      assertThat(translation.notes()).isNotEmpty();
    }
  }

  @Test
  void excludedActionStaysExcludedForVersions() throws IOException {
    var translation = translate("{'Effect':'Allow','NotAction':'s3:GetObject','Resource':'@*'}");
    assertThat(allowed(translation)).isEqualTo("list versions delv");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        ALLOW_ALL + ",{'Effect':'Deny','Action':'s3:PutBucketPolicy','Resource':'@bkt'}",
        "{'Effect':'Allow','NotAction':'s3:*BucketPolicy','Resource':'@*'}"
      })
  void callerWhoMayNotSetTheBucketPolicyCannotOpenTheBucketOtherwise(String statements)
      throws IOException {
    var caller =
        new Principal("ann", "KEY", List.of(), Map.of(), null)
            .withAttachedPolicies(List.of(translate(statements).document()));
    var actions =
        List.of(
            S3Action.PUT_BUCKET_ACL,
            S3Action.PUT_PUBLIC_ACCESS_BLOCK,
            S3Action.PUT_OWNERSHIP_CONTROLS,
            S3Action.PUT_BUCKET_TAGGING);

    assertThat(actions)
        .filteredOn(action ->
            BucketAccessRules.DEFAULT
                .decide(new AccessRequest(caller, action, "bkt", null, _ -> List.of()), Map.of())
                .isAllowed())
        .containsExactly(S3Action.PUT_BUCKET_TAGGING);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          Allow | s3:*               | *       | true
          Allow | s3:*               | bkt/*   | true
          Allow | s3:*               | bkt/d/* | false
          Allow | s3:*               | *k      | false
          Allow | s3:PutObject*      | *       | false
          Deny  | s3:*               | other/* | true
          Deny  | s3:*               | bkt/e/* | true
          Deny  | s3:*               | bkt     | false
          Deny  | s3:PutBucketPolicy | bkt     | false
          """)
  void onlyACallerWhoMaySetTheBucketPolicyCanPublishObjects(
      String effect, String action, String resource, boolean mayPublish) throws IOException {
    var statement =
        "{'Effect':'%s','Action':'%s','Resource':'@%s'}".formatted(effect, action, resource);
    var translation = translate(effect.equals("Deny") ? ALLOW_ALL + "," + statement : statement);
    var caller =
        new Principal("ann", "KEY", List.of(), Map.of(), null)
            .withAttachedPolicies(List.of(translation.document()));
    BiPredicate<S3Action, List<String>> allows =
        (wanted, acl) ->
            BucketAccessRules.DEFAULT
                .decide(new AccessRequest(caller, wanted, "bkt", "d/k", _ -> acl), Map.of())
                .isAllowed();

    for (var setAcl : List.of(S3Action.PUT_OBJECT_ACL, S3Action.PUT_OBJECT_VERSION_ACL)) {
      assertThat(allows.test(setAcl, List.of("public-read"))).isEqualTo(mayPublish);
      // Grant headers and XML bodies have no canned ACL.
      assertThat(allows.test(setAcl, List.of())).isEqualTo(mayPublish);
      assertThat(allows.test(setAcl, List.of("private"))).isTrue();
    }
    assertThat(translation.notes()).hasSize(mayPublish ? 0 : 1);
  }

  @Test
  void orderOfListsAndDenialsOfAdministrationDoNotMatter() throws IOException {
    var allow = "{'Effect':'Allow','Action':[%s],'Resource':'@*'}";
    assertThat(translate(allow.formatted("'s3:PutObject','s3:GetObject'")))
        .isEqualTo(
            translate(
                allow.formatted("'s3:GetObject','s3:PutObject'")
                    + ",{'Effect':'Deny','Action':['admin:DeleteUser']}"));
  }

  @Test
  void policyThatIsTooLargeDeniesEverything() throws IOException {
    var translation = translate((ALLOW_ALL + ",").repeat(400) + ALLOW_ALL);
    assertThat(allowed(translation)).isEmpty();
    assertThat(translation.notes()).isNotEmpty();
  }

  @Test
  void denialOfSelfServiceIsNotDroppedSilently() throws IOException {
    assertThat(translate("{'Effect':'Deny','Action':['admin:CreateUser']}").notes()).hasSize(1);
    assertThat(translate("{'Effect':'Deny','Action':['admin:Create*']}").notes()).hasSize(2);
  }
}
