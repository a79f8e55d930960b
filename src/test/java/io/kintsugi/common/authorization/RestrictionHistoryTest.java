package io.kintsugi.common.authorization;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the decisions that keep earlier restrictions in force.
class RestrictionHistoryTest {
  private static final TagRestrictions TAGS =
      new TagRestrictions(
          List.of(
              policyOnTag("Deny", "class", "secret"),
              policyOnTag("Allow", "public", "yes"),
              policyOnTag("Allow", "for", "${aws:username}")),
          List.of());

  private static BucketPolicy policyOnTag(String effect, String key, String value) {
    return BucketPolicyParser.parseAccessPolicy(
        """
        {"Version": "2012-10-17", "Statement": {"Effect": "%s", "Action": "s3:GetObject",
         "Resource": "*", "Condition": {"StringEquals": {"s3:ExistingObjectTag/%s": "%s"}}}}
        """
            .formatted(effect, key, value));
  }

  @Test
  void policyOfAKeyAddsRestrictionsButUndoesNoSharedOne() {
    var tags =
        new TagRestrictions(
            List.of(policyOnTag("Deny", "class", "secret"), policyOnTag("Allow", "public", "yes")),
            List.of(
                policyOnTag("Allow", "class", "secret"),
                policyOnTag("Deny", "public", "yes"),
                policyOnTag("Deny", "level", "high")));
    var latest = Map.of("class", "secret", "public", "yes", "level", "high");

    assertThat(tags.afterOverwrite(Map.of(), latest)).containsOnlyKeys("class", "level");
    assertThat(tags.afterRetagging(Map.of(), Map.of("public", "yes", "level", "high")))
        .containsOnlyKeys("level");
  }

  @ParameterizedTest
  @CsvSource({
    ", true",
    "deleted, true",
    "none, true",
    "BlockPublicPolicy, false",
    "'BlockPublicAcls,BlockPublicPolicy', false"
  })
  void publicAclOfAnEarlierReleaseAppliesOnlyIfTheOwnerRemovedTheBlock(
      @Nullable String block, boolean applies) {
    var stored = AccessControlList.decode("ann=FULL_CONTROL,AllUsers=READ");
    assertThat(AclGeneration.of(null, block).fromStored(stored).isPublic()).isEqualTo(applies);
    assertThat(AclGeneration.of("5f", block).fromStored(stored).isPublic()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "Resource, old/secret/*, new/secret/*",
    "Resource, o*, new*",
    "Resource, o*d/secret, new*/secret",
    "NotResource, o*d/open, new/open"
  })
  void denyFollowsTheBucketToItsNewName(String field, String before, String after) {
    var policy =
        """
        {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*"},
          {"Effect": "Deny", "Principal": "*", "Action": "*", "%s": "arn:aws:s3:::%s",
           "Condition": {"StringLike": {"s3:x-amz-copy-source": "/old/a*"}}}]}
        """
            .formatted(field, before);
    var restored = RestoredPolicy.of(policy, "old", "new").orElseThrow();
    assertThat(restored).contains(":::" + after + '"', "/new/a*");
    assertThat(BucketPolicyParser.parse("new", restored).allowStatements()).isEmpty();
  }

  @Test
  void retaggedDataIsNotOpenedAgainButGetsItsOtherTagsBack() {
    assertThat(TAGS.afterRetagging(Map.of("public", "yes", "a", "1"), Map.of()))
        .isEqualTo(Map.of("a", "1"));
    assertThat(TAGS.afterRetagging(Map.of("for", "ann"), Map.of("for", "bob")))
        .isEqualTo(Map.of("for", "bob"));
    assertThat(TAGS.afterRetagging(Map.of("class", "secret"), Map.of()))
        .isEqualTo(Map.of("class", "secret"));
  }

  @Test
  void overwriteCanRestrictTheRestoredDataButNotOpenIt() {
    assertThat(TAGS.afterOverwrite(Map.of(), Map.of("class", "secret", "public", "yes")))
        .isEqualTo(Map.of("class", "secret"));
    var old = Map.of("public", "yes", "for", "ann");
    assertThat(TAGS.afterOverwrite(old, Map.of("for", "thief"))).isEqualTo(old);
  }
}
