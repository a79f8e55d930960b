package io.kintsugi.common.authorization;

import static io.kintsugi.contract.catalog.BucketDocumentKind.ACL;
import static io.kintsugi.contract.catalog.BucketDocumentKind.ACL_GENERATION;
import static io.kintsugi.contract.catalog.BucketDocumentKind.OWNERSHIP;
import static io.kintsugi.contract.catalog.BucketDocumentKind.POLICY;
import static io.kintsugi.contract.catalog.BucketDocumentKind.PUBLIC_ACCESS_BLOCK;
import static io.kintsugi.contract.catalog.BucketDocumentKind.RESTORED;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteReach;
import io.kintsugi.contract.catalog.SiteClosure;
import io.kintsugi.contract.model.object.FormerAccess;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the restrictions that replication keeps or adds.
class NarrowerRulesTest {
  private static final Map<String, GrantLevel> ALL = Map.of("*", GrantLevel.READ);
  private static final Principal BOB = new Principal("bob", "KEY", List.of(), Map.of(), null);
  private static final Principal READER = new Principal("bob", "KEY", List.of(), ALL, null);

  private static String statement(String effect, String user) {
    return "{'Effect':'%s','Principal':{'AWS':'%s'},'Action':'s3:*','Resource':'*'}"
        .formatted(effect, user);
  }

  private static String policy(String... statements) {
    return ("{'Statement':[" + String.join(",", statements) + "]}").replace('\'', '"');
  }

  private static boolean reads(
      BucketAccessRules rules, Principal caller, Map<String, String> attributes) {
    var request = new AccessRequest(caller, S3Action.GET_OBJECT, "b-1", "k", _ -> List.of());
    return rules.decide(request, attributes).isAllowed();
  }

  @Test
  void policyKeepsEveryDenyAndOnlyTheCommonAllows() {
    var common = statement("Allow", "ann");
    var wanted = policy(common, statement("Allow", "bob"), statement("Deny", "cy"));
    var former = policy(statement("Deny", "di"), common, statement("Allow", "ed"));

    assertThat(NarrowerRules.of("b-1", Map.of(POLICY, wanted), Map.of(POLICY, former)))
        .containsEntry(POLICY, policy(common, statement("Deny", "cy"), statement("Deny", "di")));
    assertThat(NarrowerRules.of("b-1", Map.of(POLICY, policy(common)), Map.of(POLICY, "")))
        .isEmpty();
  }

  @Test
  void restrictedPolicyAllowsNothingWithoutItsPublicStatement() {
    var named = statement("Allow", "ann");
    var former =
        Map.of(
            POLICY,
            policy(named, statement("Allow", "*")),
            PUBLIC_ACCESS_BLOCK,
            "RestrictPublicBuckets");

    assertThat(NarrowerRules.of("b-1", Map.of(POLICY, policy(named)), former))
        .isEqualTo(Map.of(PUBLIC_ACCESS_BLOCK, "IgnorePublicAcls,RestrictPublicBuckets"));
  }

  @Test
  void aclKeepsTheCommonEntriesAndStaysDisabled() {
    var wanted = Map.of(ACL, "bob;bob=FULL_CONTROL,ann=READ,cy=FULL_CONTROL,AllUsers=READ");
    var former = Map.of(ACL, "ann;ann=FULL_CONTROL,cy=READ", OWNERSHIP, "BucketOwnerEnforced");

    assertThat(NarrowerRules.of("b-1", wanted, former))
        .isEqualTo(Map.of(ACL, "bob;bob=FULL_CONTROL,cy=READ", OWNERSHIP, "BucketOwnerEnforced"));
  }

  @Test
  void restoredBucketStaysClosedAndPublicEntriesOfNeitherSiteApply() {
    var wanted = Map.of(ACL_GENERATION, "a", RESTORED, "open one");
    var merged =
        NarrowerRules.of("b-1", wanted, Map.of(ACL_GENERATION, "b", RESTORED, "closed two"));

    assertThat(merged).containsEntry(RESTORED, "closed one two");
    assertThat(merged.get(ACL_GENERATION)).matches(AclGeneration::isId).isNotIn("a", "b");
  }

  @Test
  void versionMustBeAllowedWithItsFormerTagsAndAclToo() {
    var deny =
        "{'Effect':'Deny','Principal':'*','Action':'s3:GetObject','Resource':'*','Condition':{'StringEquals':{'s3:ExistingObjectTag/secret':'yes'}}}";
    var rules = BucketAccessRules.of(null, BucketPolicyParserTest.parse(deny), null, null);
    var shared = Map.of("acl", "bob=READ");
    var secret = Map.of("tag:secret", "yes");

    assertThat(reads(rules, BOB, FormerAccess.remember(shared, shared))).isTrue();
    assertThat(reads(rules, BOB, FormerAccess.remember(Map.of(), shared))).isFalse();
    assertThat(reads(rules, READER, FormerAccess.remember(Map.of(), shared))).isTrue();
    assertThat(reads(rules, READER, FormerAccess.remember(secret, Map.of()))).isFalse();
    assertThat(reads(rules, READER, FormerAccess.remember(Map.of(), secret))).isFalse();
  }

  @Test
  void closedBucketAdmitsOnlyTheGrantsOfThisSiteAndExcludedOneNoSiteKey() {
    var site = new Principal(Principal.SITE_USER, "KEY", List.of(), ALL, null);
    var replicated = READER.withReach(SiteReach.UNCONFINED);
    var shared = Map.of("acl", "bob=READ");
    var callers = List.of(site, replicated, BOB, READER);
    var excluded = BucketAccessRules.DEFAULT.withClosure(SiteClosure.EXCLUDED);
    var closed = BucketAccessRules.DEFAULT.withClosure(SiteClosure.CLOSED);

    assertThat(callers).allMatch(caller -> reads(BucketAccessRules.DEFAULT, caller, shared));
    assertThat(callers).filteredOn(caller -> !reads(excluded, caller, shared)).containsOnly(site);
    assertThat(callers).filteredOn(caller -> reads(closed, caller, shared)).containsOnly(READER);
  }
}
