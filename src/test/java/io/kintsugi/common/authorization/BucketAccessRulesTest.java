package io.kintsugi.common.authorization;

import static io.kintsugi.common.authorization.AccessDecision.ALLOWED_BY_ACL;
import static io.kintsugi.common.authorization.AccessDecision.ALLOWED_BY_GRANT;
import static io.kintsugi.common.authorization.AccessDecision.ALLOWED_BY_POLICY;
import static io.kintsugi.common.authorization.AccessDecision.DENIED_BY_DEFAULT;
import static io.kintsugi.common.authorization.AccessDecision.DENIED_BY_POLICY;
import static io.kintsugi.common.authorization.AccessDecision.DEPENDS_ON_OBJECT;
import static io.kintsugi.common.authorization.S3Action.GET_OBJECT;
import static io.kintsugi.common.authorization.S3Action.LIST_BUCKET;
import static io.kintsugi.common.authorization.S3Action.PUT_OBJECT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteReach;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class BucketAccessRulesTest {
  private static final Principal OWNER_KEY = key("ann", Map.of("b-1", GrantLevel.OWNER));
  private static final Principal OWNERS_OTHER_KEY = key("ann", Map.of("b-2", GrantLevel.OWNER));
  private static final Principal BOB = key("bob", Map.of());
  private static final Principal BOB_READER = key("bob", Map.of("*", GrantLevel.READ));
  private static final Principal ANONYMOUS = Principal.ANONYMOUS;
  private static final String PRIVATE = "ann;ann=FULL_CONTROL";
  private static final String PUBLIC_READ =
      "{'Effect':'Allow','Principal':'*','Action':'s3:GetObject','Resource':'*'}";

  private static Principal key(String user, Map<String, GrantLevel> grants) {
    return new Principal(user, "KEY", List.of(), grants, null);
  }

  private static BucketAccessRules rules(
      String acl, @Nullable String statements, PublicAccessBlock.Flag... flags) {
    return BucketAccessRules.of(
        BucketAcl.decode(acl),
        statements == null ? null : BucketPolicyParserTest.parse(statements),
        null,
        new PublicAccessBlock(Set.of(flags)));
  }

  private static AccessRequest request(Principal principal, S3Action action, String key) {
    return new AccessRequest(
        principal,
        action,
        "b-1",
        action.scope() == S3Action.Scope.BUCKET ? null : key,
        _ -> List.of());
  }

  private static AccessDecision decide(
      BucketAccessRules rules, Principal principal, S3Action action) {
    return rules.decide(request(principal, action, "k"), Map.of());
  }

  private static AccessDecision read(
      BucketAccessRules rules, Principal principal, @Nullable Map<String, String> attributes) {
    return rules.decide(request(principal, GET_OBJECT, "k"), attributes);
  }

  @Test
  void withoutConfigurationOnlyGrantsAllowAnything() {
    var rules = rules(PRIVATE, null);
    for (var action : S3Action.values()) {
      assertThat(decide(rules, OWNER_KEY, action)).isEqualTo(ALLOWED_BY_GRANT);
      for (var stranger : List.of(BOB, ANONYMOUS, OWNERS_OTHER_KEY)) {
        assertThat(decide(rules, stranger, action)).isEqualTo(DENIED_BY_DEFAULT);
      }
    }
  }

  @Test
  void rulesOfAnotherSiteAllowNothingToLocalUserOfTheSameName() {
    var forBob = PUBLIC_READ.replace("'Principal':'*'", "'Principal':{'AWS':'bob'}");
    var rules = rules("ann;bob=WRITE", forBob).withNamesOfPeers(true, false);
    for (var action : List.of(GET_OBJECT, PUT_OBJECT)) {
      assertThat(decide(rules, BOB, action)).isEqualTo(DENIED_BY_DEFAULT);
      assertThat(decide(rules, BOB.withReach(SiteReach.UNCONFINED), action).isAllowed()).isTrue();
    }
    assertThat(decide(rules, BOB_READER, GET_OBJECT)).isEqualTo(ALLOWED_BY_GRANT);
  }

  @Test
  void rulesOfAnotherSiteAdmitAnonymousCallersOnlyAfterThePromotion() {
    var acl = Map.of("acl", AccessControlList.ALL_USERS + "=READ", "import:source", "site");
    for (boolean replica : List.of(true, false)) {
      var byPolicy = rules(PRIVATE, PUBLIC_READ).withNamesOfPeers(true, replica);
      var byAcl = rules(PRIVATE, null).withNamesOfPeers(false, replica);
      assertThat(decide(byPolicy, ANONYMOUS, GET_OBJECT).isAllowed()).isEqualTo(!replica);
      assertThat(read(byAcl, ANONYMOUS, acl).isAllowed()).isEqualTo(!replica);
    }
  }

  @Test
  void formerPrimaryHonorsOnlyTheObjectAclsThatItWrote() {
    var rules = rules(PRIVATE, null).withNamesOfPeers(false, false);
    assertThat(read(rules, BOB, Map.of("acl", "bob=READ")).isAllowed()).isTrue();
    var copied = Map.of("acl", "bob=READ", "import:source", "site");
    assertThat(read(rules, BOB, copied)).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(read(rules, BOB.withReach(SiteReach.UNCONFINED), copied).isAllowed()).isTrue();
  }

  @Test
  void denyWinsOverEverythingButLeavesTheOwnerThePolicy() {
    var rules =
        rules(
            "ann;AllUsers=FULL_CONTROL",
            PUBLIC_READ + ",{'Effect':'Deny','Principal':'*','Action':'*','Resource':'*'}");
    for (var principal : List.of(OWNER_KEY, Principal.administrator("KEY"))) {
      assertThat(Stream.of(S3Action.values()).filter(a -> decide(rules, principal, a).isAllowed()))
          .containsExactly(
              S3Action.GET_BUCKET_POLICY,
              S3Action.PUT_BUCKET_POLICY,
              S3Action.DELETE_BUCKET_POLICY);
    }
    assertThat(S3Action.values()).allMatch(a -> decide(rules, BOB_READER, a) == DENIED_BY_POLICY);
  }

  @Test
  void negatedElementsApplyToEverythingElse() {
    var rules =
        rules(
            PRIVATE,
            "{'Effect':'Allow','Principal':'*','NotAction':'s3:Put*','NotResource':'arn:aws:s3:::b-1/secret/*'},"
                + "{'Effect':'Deny','NotPrincipal':{'AWS':'arn:aws:iam:::user/bob'},'Action':'s3:ListBucket','Resource':'*'}");
    assertThat(decide(rules, ANONYMOUS, GET_OBJECT)).isEqualTo(ALLOWED_BY_POLICY);
    assertThat(decide(rules, ANONYMOUS, PUT_OBJECT)).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(rules.decide(request(BOB, GET_OBJECT, "secret/k"), Map.of()))
        .isEqualTo(DENIED_BY_DEFAULT);
    assertThat(decide(rules, BOB, LIST_BUCKET)).isEqualTo(ALLOWED_BY_POLICY);
    assertThat(decide(rules, ANONYMOUS, LIST_BUCKET)).isEqualTo(DENIED_BY_POLICY);
    assertThat(decide(rules, OWNER_KEY, LIST_BUCKET)).isEqualTo(DENIED_BY_POLICY);
  }

  @Test
  void userNameVariableSelectsTheCallersPrefix() {
    var rules =
        rules(
            PRIVATE,
            "{'Effect':'Allow','Principal':'*','Action':'s3:PutObject','Resource':'arn:aws:s3:::b-1/${aws:username}/*'}");
    assertThat(rules.decide(request(BOB, PUT_OBJECT, "bob/k"), null)).isEqualTo(ALLOWED_BY_POLICY);
    assertThat(rules.decide(request(BOB, PUT_OBJECT, "ann/k"), null)).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(rules.decide(request(ANONYMOUS, PUT_OBJECT, "/k"), null))
        .isEqualTo(DENIED_BY_DEFAULT);
  }

  @Test
  void existingTagsAreNeededBeforeATagConditionDecides() {
    var condition = "'Condition':{'StringEquals':{'s3:ExistingObjectTag/Class':'%s'}}}";
    var statement =
        "{'Effect':'%s','Principal':'*','Action':'s3:GetObject','Resource':'*'," + condition;
    var rules =
        rules(
            PRIVATE,
            statement.formatted("Allow", "open") + "," + statement.formatted("Deny", "secret"));
    assertThat(read(rules, OWNER_KEY, null)).isEqualTo(DEPENDS_ON_OBJECT);
    assertThat(read(rules, OWNER_KEY, Map.of("tag:Class", "secret"))).isEqualTo(DENIED_BY_POLICY);
    assertThat(read(rules, OWNER_KEY, Map.of())).isEqualTo(ALLOWED_BY_GRANT);
    assertThat(read(rules, BOB, Map.of("tag:Class", "open"))).isEqualTo(ALLOWED_BY_POLICY);
    assertThat(read(rules, BOB, Map.of("tag:class", "open"))).isEqualTo(DENIED_BY_DEFAULT);
  }

  @Test
  void bucketAclDoesNotOpenObjects() {
    var rules = rules("ann;AuthenticatedUsers=READ,bob=WRITE", null);
    assertThat(Stream.of(S3Action.values()).filter(a -> decide(rules, BOB, a) == ALLOWED_BY_ACL))
        .containsExactlyInAnyOrder(
            LIST_BUCKET,
            S3Action.LIST_BUCKET_VERSIONS,
            S3Action.LIST_BUCKET_UPLOADS,
            PUT_OBJECT,
            S3Action.DELETE_OBJECT,
            S3Action.ABORT_MULTIPART_UPLOAD,
            S3Action.LIST_MULTIPART_UPLOAD_PARTS);
    assertThat(decide(rules, ANONYMOUS, LIST_BUCKET)).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(read(rules, BOB, null)).isEqualTo(DEPENDS_ON_OBJECT);
    assertThat(read(rules, BOB, Map.of("acl", "bob=READ"))).isEqualTo(ALLOWED_BY_ACL);
  }

  @Test
  void restrictedKeyGainsNothingFromOwnershipOrAnEntryForItsUser() {
    var rules = rules("ann;ann=FULL_CONTROL,bob=FULL_CONTROL", null);
    assertThat(decide(rules, BOB_READER, PUT_OBJECT)).isEqualTo(DENIED_BY_DEFAULT);
    var bobsObject = Map.of("owner", "bob", "acl", "ann=FULL_CONTROL,bob=FULL_CONTROL");
    assertThat(read(rules, BOB, bobsObject)).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(read(rules, OWNERS_OTHER_KEY, bobsObject)).isEqualTo(DENIED_BY_DEFAULT);
  }

  @Test
  void publicAccessBlockDisablesExistingPublicAccess() {
    var shared = Map.of("acl", "AllUsers=READ,bob=READ");
    var ignoring = rules(PRIVATE, null, PublicAccessBlock.Flag.IGNORE_PUBLIC_ACLS);
    assertThat(read(ignoring, ANONYMOUS, shared)).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(read(ignoring, BOB, shared)).isEqualTo(ALLOWED_BY_ACL);

    var restrict = PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS;
    assertThat(decide(rules(PRIVATE, PUBLIC_READ, restrict), BOB, GET_OBJECT))
        .isEqualTo(DENIED_BY_DEFAULT);
    var forBob = PUBLIC_READ.replace("'Principal':'*'", "'Principal':{'AWS':'bob'}");
    assertThat(decide(rules(PRIVATE, forBob, restrict), BOB, GET_OBJECT))
        .isEqualTo(ALLOWED_BY_POLICY);
  }

  @Test
  void enforcedOwnershipDisablesAclsAndOwners() {
    var rules =
        BucketAccessRules.of(
            BucketAcl.decode(PRIVATE), null, ObjectOwnership.BUCKET_OWNER_ENFORCED, null);
    var attributes = Map.of("owner", "bob", "acl", "AllUsers=READ");
    assertThat(read(rules, ANONYMOUS, attributes)).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(rules.aclOf(attributes)).isEqualTo(AccessControlList.ownerOnly("ann"));
  }

  @Test
  void actionThatADenyExemptsByNameStaysExempt() {
    var rules =
        rules(
            PRIVATE,
            "{'Effect':'Deny','Principal':'*','NotAction':'s3:GetObjectVersion','Resource':'*'}");
    assertThat(decide(rules, BOB_READER, GET_OBJECT)).isEqualTo(DENIED_BY_POLICY);
    assertThat(decide(rules, BOB_READER, S3Action.GET_OBJECT_VERSION)).isEqualTo(ALLOWED_BY_GRANT);
  }

  @Test
  void aliasesInATreeExtendADenyButNotAnAllow() {
    var statement =
        "{'Effect':'%s','Principal':'*','Action':'s3:GetObject','%s':'arn:aws:s3:::b-1/%s'}";
    var denying = rules(PRIVATE, statement.formatted("Deny", "Resource", "d/Café"));
    var aliases = List.of("D/CAFÉ", "d/Cafe\u0301", "d./Café ", "x\\..\\d\\Café", "d/Café::$DATA");
    for (var key : aliases) {
      assertThat(denying.forTree().decide(request(BOB_READER, GET_OBJECT, key), null))
          .isEqualTo(DENIED_BY_POLICY);
      assertThat(denying.decide(request(BOB_READER, GET_OBJECT, key), null))
          .isEqualTo(ALLOWED_BY_GRANT);
    }
    var allowing = rules(PRIVATE, statement.formatted("Allow", "Resource", "d/*")).forTree();
    assertThat(allowing.decide(request(BOB, GET_OBJECT, "D/a"), Map.of()))
        .isEqualTo(DENIED_BY_DEFAULT);
    var exempting = rules(PRIVATE, statement.formatted("Deny", "NotResource", "d/*")).forTree();
    assertThat(exempting.decide(request(BOB_READER, GET_OBJECT, "d/..\\e/a"), null))
        .isEqualTo(DENIED_BY_POLICY);
  }

  @Test
  void denyOfANameAppliesToEverySpellingOfItsUser() {
    var deny =
        "{'Effect':'Deny','Principal':'*','Action':'s3:*','Resource':'*','Condition':{'%s':{'aws:username':'%s'}}}";
    var spelled = BOB_READER.withSpelling("Bob");
    for (var name : List.of("Bob", "bob")) {
      var rules = rules(PRIVATE, deny.formatted("StringEquals", name));
      assertThat(decide(rules, spelled, GET_OBJECT).isAllowed()).isFalse();
      assertThat(decide(rules, BOB_READER, GET_OBJECT).isAllowed()).isFalse();
      assertThat(decide(rules, OWNER_KEY, GET_OBJECT).isAllowed()).isTrue();
    }
    var allButBob = rules(PRIVATE, deny.formatted("StringNotEquals", "Bob"));
    assertThat(decide(allButBob, spelled, GET_OBJECT).isAllowed()).isTrue();
  }
}
