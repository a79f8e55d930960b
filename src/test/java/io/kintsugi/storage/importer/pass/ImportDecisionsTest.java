package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.importer.CatalogImportContract.HiddenKeys;
import io.kintsugi.contract.importer.ImportContract.ListingGaps;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.storage.importer.TestVersions;
import io.kintsugi.storage.importer.copy.DeletionHold;
import io.kintsugi.storage.importer.copy.Removal;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the decisions of an import that need no source or catalog.
class ImportDecisionsTest {
  @Test
  void claimOfAnEarlierReleaseSuspectsABucketThatIsYoungerThanItsCopy() {
    var policy = DeletionPolicy.of(Map.of("versioning", ""));
    var copied = Instant.parse("2026-06-01T00:00:00Z");
    assertThat(policy.isRecreated("2026-05-01T00:00:00Z", copied)).isFalse();
    assertThat(policy.isRecreated("2026-07-01T00:00:00Z", copied)).isTrue();
    assertThat(policy.isRecreated("", copied)).isFalse();
    assertThat(policy.afterVanishing().isRecreated("", copied)).isTrue();
  }

  private static PolicyTranslator.Translation translate(
      String effect, String principal, String more) {
    return PolicyTranslator.translate(
        "data",
        "{'Version':'2012-10-17','Statement':[{'Effect':'%s','Principal':%s,'Action':'s3:GetObject','Resource':'arn:aws:s3:::data/*'%s}]}"
            .formatted(effect, principal, more)
            .replace('\'', '"'),
        false);
  }

  @Test
  void policyNeverAllowsMoreThanAtTheSource() {
    var unknown = ",'Condition':{'StringEquals':{'aws:SourceVpc':'vpc-1'}}";
    assertThat(translate("Allow", "{'AWS':['*']}", "").omissions()).isEmpty();
    assertThat(translate("Allow", "'*'", unknown).policy()).isNull();
    assertThat(translate("Allow", "{'AWS':'arn:aws:iam::123:user/admin'}", "").policy()).isNull();
    assertThat(translate("Deny", "'*'", unknown).policy())
        .contains("Deny", "s3:GetObject")
        .doesNotContain("Condition");
    assertThat(translate("Deny", "'*'", ",'Unknown':1").policy()).contains("Deny", "s3:*");
    assertThatThrownBy(() -> PolicyTranslator.translate("data", "{", false))
        .hasMessageContaining("malformed");
  }

  @ParameterizedTest
  @CsvSource({
    "plain,    RETAIN,   RETAIN",
    "locked,   RETAIN,   CONFLICT",
    "retagged, CONFLICT, CONFLICT",
    "foreign,  CONFLICT, CONFLICT"
  })
  void importRetainsAllThatItRemoves(String copy, Removal obsolete, Removal misplaced) {
    var rules = new ImportRules();

    assertThat(rules.onObsolete(TestVersions.copyThatIs(copy))).isEqualTo(obsolete);
    assertThat(rules.onMisplaced(TestVersions.copyThatIs(copy))).isEqualTo(misplaced);
  }

  @ParameterizedTest
  @CsvSource({
    "50, false, 200, ",
    "101, false, 200, written to since",
    "50, true, 200, older versions",
    "50, false, 3701, Newer ones"
  })
  void searchThatRc3HasStoredCoversHiddenObjectsUntilTheNextWrite(
      long lastWrite, boolean lacksHistories, long now, @Nullable String gap) {
    var search =
        JsonCodec.decode("{\"searched\":\"1970-01-01T00:01:40Z\",\"names\":[]}", HiddenKeys.class);
    var gaps = new ListingGaps(Instant.ofEpochSecond(lastWrite), lacksHistories);

    var found = HiddenObjectCheck.findGapBeforeFinish(search, gaps, Instant.ofEpochSecond(now));

    assertThat(String.valueOf(found)).contains(String.valueOf(gap));
  }

  @Test
  void deletionsAddUpForADay() {
    var recent = new DeletionPolicy.RecentDeletions(Instant.EPOCH, 1_000, 195);
    var policy = new DeletionPolicy("", null, recent);

    assertThat(policy.recentWith(LossSurvey.EMPTY, Instant.ofEpochSecond(80_000)))
        .isEqualTo(recent);
    assertThat(policy.recentWith(LossSurvey.EMPTY, Instant.ofEpochSecond(90_000)).deleted())
        .isZero();
  }

  @ParameterizedTest
  @CsvSource({"null, OPEN", "true, DELETE", "false, KEEP"})
  void holdOfAnEarlierReleaseKeepsItsDecision(String deletes, DeletionHold.Decision decision) {
    var json =
        "{'identity':'a','hold':{'reason':'large','versions':7,'range':null,'identity':'a','deletes':%s},'recent':null}"
            .formatted(deletes)
            .replace('\'', '"');

    var policy = DeletionPolicy.of(Map.of(DeletionPolicy.CLAIM_ENTRY, json));

    assertThat(policy.hold())
        .isEqualTo(new DeletionHold(DeletionHold.Reason.LARGE, 7, null, "a", decision));
    assertThat(JsonCodec.decode(JsonCodec.encodeToString(policy), DeletionPolicy.class))
        .isEqualTo(policy);
  }

  @Test
  void publicPolicyFromAwsArrivesRestrictedBecauseTheAccountMayBlockIt() {
    var open = requireNonNull(translate("Allow", "'*'", "").policy());
    var office = ",'Condition':{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}";
    var limited = requireNonNull(translate("Allow", "'*'", office).policy());

    var imported = SourcePolicy.of("data", open, "", false, true);

    assertThat(imported.block()).isEqualTo("IgnorePublicAcls,RestrictPublicBuckets");
    assertThat(imported.policy()).isEqualTo(open);
    assertThat(imported.notes()).singleElement().asString().contains("put-public-access-block");
    assertThat(SourcePolicy.of("data", open, "none", false, true).block())
        .isEqualTo("RestrictPublicBuckets");
    assertThat(SourcePolicy.of("data", open, "none", false, false))
        .isEqualTo(new SourcePolicy(open, "none", List.of()));
    assertThat(SourcePolicy.of("data", limited, "none", false, true))
        .isEqualTo(new SourcePolicy(limited, "none", List.of()));
  }

  @Test
  void leavingOutAPublicStatementDoesNotPutRestrictedOnesIntoForce() {
    var allow =
        "{'Effect':'Allow','Principal':'*','Action':'s3:GetObject','Resource':'arn:aws:s3:::site/*','Condition':%s}";
    var office = allow.formatted("{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}");
    var unknown = allow.formatted("{'StringEquals':{'aws:Unknown':'a'}}");
    var alone = ("{'Statement':[" + office + "]}").replace('\'', '"');
    var both = ("{'Statement':[" + office + "," + unknown + "]}").replace('\'', '"');

    assertThat(
            PolicyTranslator.underRestriction(
                    alone, PolicyTranslator.translate("site", alone, false))
                .policy())
        .isEqualTo(alone);
    assertThat(
            PolicyTranslator.underRestriction(both, PolicyTranslator.translate("site", both, false))
                .policy())
        .isNull();
  }
}
