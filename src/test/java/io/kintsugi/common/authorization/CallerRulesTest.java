package io.kintsugi.common.authorization;

import static io.kintsugi.common.authorization.AccessDecision.ALLOWED_BY_GRANT;
import static io.kintsugi.common.authorization.AccessDecision.ALLOWED_BY_POLICY;
import static io.kintsugi.common.authorization.AccessDecision.DENIED_BY_ACCESS_POLICY;
import static io.kintsugi.common.authorization.AccessDecision.DENIED_BY_DEFAULT;
import static io.kintsugi.common.authorization.AccessDecision.DENIED_BY_NARROWING;
import static io.kintsugi.common.authorization.AccessDecision.DENIED_BY_POLICY;
import static io.kintsugi.common.authorization.AccessDecision.DEPENDS_ON_OBJECT;
import static io.kintsugi.common.authorization.BucketAccessRules.DEFAULT;
import static io.kintsugi.common.authorization.S3Action.GET_OBJECT;
import static io.kintsugi.common.authorization.S3Action.PUT_OBJECT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteReach;
import io.kintsugi.core.KintsugiException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CallerRulesTest {
  private static final Principal ANN = new Principal("ann", "KEY", List.of(), Map.of(), null);
  private static final Principal OWNER =
      new Principal("ann", "KEY", List.of(), Map.of("*", GrantLevel.OWNER), null);
  private static final String ALLOW_ALL = policy("Allow", "s3:*", "*");

  private static String policy(String effect, String action, String resource) {
    return policy(effect, action, resource, "");
  }

  private static String policy(String effect, String action, String resource, String condition) {
    return "{'Version':'2012-10-17','Statement':{'Effect':'%s','Action':'%s','Resource':'arn:aws:s3:::%s'%s}}"
        .formatted(effect, action, resource, condition)
        .replace('\'', '"');
  }

  private static Principal with(Principal principal, String... policies) {
    return principal.withAttachedPolicies(List.of(policies));
  }

  private static BucketAccessRules bucketPolicy(String effect) {
    var statement = "{'Effect':'" + effect + "','Principal':'*','Action':'*','Resource':'*'}";
    return BucketAccessRules.of(null, BucketPolicyParserTest.parse(statement), null, null);
  }

  private static AccessRequest request(Principal principal, S3Action action, String resource) {
    var parts = resource.split("/", 2);
    return new AccessRequest(
        principal, action, parts[0], parts.length > 1 ? parts[1] : null, _ -> List.of());
  }

  private static AccessDecision read(BucketAccessRules rules, Principal caller, String resource) {
    return rules.decide(request(caller, GET_OBJECT, resource), Map.of());
  }

  @Test
  void siteKeyOnlyReadsItsScopeWhateverBucketPoliciesSay() {
    var grants = Map.of("bucket", GrantLevel.OWNER);
    var site = new Principal(Principal.SITE_USER, "KEY", List.of(), grants, null);
    assertThat(read(bucketPolicy("Deny"), site, "bucket/k").isAllowed()).isTrue();
    assertThat(read(bucketPolicy("Allow"), site, "other/k").isAllowed()).isFalse();
    assertThat(read(DEFAULT.forTree(), site, "bucket/k").isAllowed()).isFalse();
    assertThat(S3Action.values())
        .filteredOn(
            each -> bucketPolicy("Allow").decide(request(site, each, "bucket/k"), null).isAllowed())
        .allMatch(each -> each.level() == GrantLevel.READ);
  }

  @Test
  void noRightExtendsTheReachOfAReplicatedIdentity() {
    var caller = with(OWNER.withReach(new SiteReach(true, true, true, List.of("own"))), ALLOW_ALL);
    assertThat(read(DEFAULT, caller, "bucket/k").isAllowed()).isTrue();
    assertThat(read(bucketPolicy("Allow"), caller, "own/k").isAllowed()).isFalse();
    assertThat(read(DEFAULT.forTree(), caller, "tree/k").isAllowed()).isFalse();
    assertThat(BucketAccessRules.isListed(request(caller, S3Action.LIST_ALL_BUCKETS, "own")))
        .isFalse();
    var notify = request(caller, S3Action.PUT_BUCKET_NOTIFICATION, "bucket");
    assertThat(DEFAULT.decide(notify, null).isAllowed()).isFalse();
  }

  @Test
  void listsReadOnlyTheBucketsThatAnAllowCanCover() {
    Map.of("home-${aws:username}/*", "home-ann", "b-1", "b-1", "b-?/k", "b-*", "*/k", "*")
        .forEach((resource, name) -> {
          var caller = with(ANN, policy("Allow", "s3:*", resource), policy("Deny", "s3:*", "b-2"));
          assertThat(AccessPolicy.candidateBuckets(caller).names()).containsExactly(name);
        });
    var others = policy("Allow", "s3:*", "b-1").replace("Resource", "NotResource");
    assertThat(AccessPolicy.candidateBuckets(with(ANN, others)).names()).containsExactly("*");
  }

  @Test
  void allowCoversWhatItNamesWithTheCallersName() {
    var caller = with(ANN, policy("Allow", "s3:GetObject", "home-${aws:username}/*"));
    assertThat(read(DEFAULT, caller, "home-ann/k")).isEqualTo(ALLOWED_BY_POLICY);
    assertThat(read(DEFAULT, caller, "home-bob/k")).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(DEFAULT.decide(request(caller, PUT_OBJECT, "home-ann/k"), null))
        .isEqualTo(DENIED_BY_DEFAULT);
  }

  @Test
  void allowCoversNeitherInternalBucketsNorCredentialsThatMayBeRevoked() {
    var caller = with(ANN, ALLOW_ALL);
    assertThat(read(DEFAULT, caller, ".blocks/k")).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(read(DEFAULT, caller.withUnconfirmed(true), "b-1/k")).isEqualTo(DENIED_BY_DEFAULT);
  }

  @Test
  void refusalHasTheDecidingStatementAsItsCause() {
    var refusal = KintsugiException.forbidden("no");
    var policies = List.of(ALLOW_ALL, policy("Deny", "s3:*", "b-1/k", ",'Sid':'Keep'"));
    var request = request(ANN.withAttachedPolicies(policies, "all", "fence"), GET_OBJECT, "b-1/k");
    DEFAULT.decide(request, null);
    assertThat(request.evaluation().explain(refusal))
        .hasRootCauseMessage("Statement 1 (Keep) of the access policy fence decided.");
    bucketPolicy("Deny").decide(request.withKey("other"), null);
    assertThat(request.evaluation().explain(refusal))
        .hasRootCauseMessage("Statement 1 of the bucket policy decided.");
    DEFAULT.decide(request.withKey("other"), null);
    assertThat(request.evaluation().explain(refusal)).hasNoCause();
  }

  @Test
  void denyWinsInEitherKindOfPolicy() {
    var denied = with(OWNER, ALLOW_ALL, policy("Deny", "s3:*", "b-1*"));
    for (var action : S3Action.values()) {
      assertThat(bucketPolicy("Allow").decide(request(denied, action, "b-1/k"), null))
          .isEqualTo(DENIED_BY_ACCESS_POLICY);
    }
    assertThat(read(DEFAULT, denied, "b-2/k")).isEqualTo(ALLOWED_BY_GRANT);
    assertThat(read(bucketPolicy("Deny"), with(ANN, ALLOW_ALL), "b-1/k"))
        .isEqualTo(DENIED_BY_POLICY);
  }

  @Test
  void denyCoversOtherNamesOfAFileInATree() {
    var caller = with(OWNER, policy("Deny", "s3:GetObject", "b-1/secret/*"));
    assertThat(read(DEFAULT, caller, "b-1/SECRET/k")).isEqualTo(ALLOWED_BY_GRANT);
    assertThat(read(DEFAULT.forTree(), caller, "b-1/SECRET/k")).isEqualTo(DENIED_BY_ACCESS_POLICY);
    assertThat(DEFAULT.mayDenyUnder(request(caller, GET_OBJECT, "b-1/"))).isTrue();
  }

  @Test
  void narrowingLimitsEverySourceOfRightsAndAddsNone() {
    var onlyPublic = policy("Allow", "s3:GetObject", "b-1/public/*");
    for (var caller : List.of(OWNER, with(ANN, ALLOW_ALL), Principal.administrator("KEY"))) {
      var narrowed = caller.narrowedBy(onlyPublic);
      assertThat(read(DEFAULT, narrowed, "b-1/public/k").isAllowed()).isTrue();
      assertThat(read(bucketPolicy("Allow"), narrowed, "b-1/k")).isEqualTo(DENIED_BY_NARROWING);
      assertThat(read(DEFAULT, narrowed.narrowedBy(ALLOW_ALL), "b-1/k"))
          .isEqualTo(DENIED_BY_NARROWING);
      assertThat(Permission.values()).noneMatch(each -> AccessPolicy.allows(narrowed, each));
    }
    assertThat(read(DEFAULT, ANN.narrowedBy(ALLOW_ALL), "b-1/k")).isEqualTo(DENIED_BY_DEFAULT);
    assertThat(read(DEFAULT, OWNER.narrowedBy("{\"Statement\":[]}"), "b-1/k"))
        .isEqualTo(DENIED_BY_NARROWING);
  }

  @Test
  void conditionOnTagsNeedsTheObject() {
    var tagged = ",'Condition':{'StringEquals':{'s3:ExistingObjectTag/Class':'x'}}";
    var allow = policy("Allow", "s3:GetObject", "*", tagged);
    var denied = with(OWNER, policy("Deny", "s3:GetObject", "*", tagged));
    for (var caller : List.of(with(ANN, allow), OWNER.narrowedBy(allow), denied)) {
      var request = request(caller, GET_OBJECT, "b-1/k");
      assertThat(DEFAULT.decide(request, null)).isEqualTo(DEPENDS_ON_OBJECT);
      assertThat(DEFAULT.decide(request, Map.of("tag:Class", "x")).isAllowed())
          .isEqualTo(!caller.equals(denied));
      assertThat(DEFAULT.decide(request, Map.of()).isAllowed()).isEqualTo(caller.equals(denied));
    }
  }

  @Test
  void accessPolicyNamesNoPrincipalAndIsLimitedInSize() {
    assertThatThrownBy(() ->
            BucketPolicyParser.parseAccessPolicy(policy("Allow", "*", "*", ",'Principal':'*'")))
        .hasMessageContaining("must not name a Principal");
    assertThatThrownBy(() -> BucketPolicyParser.parseAccessPolicy(ALLOW_ALL + " ".repeat(20_480)))
        .hasMessageContaining("exceeds");
  }
}
