package io.kintsugi.storage.importer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.CatalogImportContract.VisibleVersion;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.storage.importer.copy.DeletionPolicy;
import io.kintsugi.storage.importer.copy.DeletionPolicy.HoldReason;
import io.kintsugi.storage.importer.copy.EtagCalculator;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.pass.PolicyTranslator;
import io.kintsugi.storage.importer.site.ReplicatedKey;
import io.kintsugi.storage.importer.source.HistoryAssembler;
import io.kintsugi.storage.importer.source.SourceDocuments;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Tests the decisions of an import that need no source or catalog.
class ImportDecisionsTest {
  private static SourceVersion version(String key, String id, int second, boolean latest) {
    return new SourceVersion(
        key, id, 0, id.startsWith("m") ? null : "etag", Instant.ofEpochSecond(second), latest);
  }

  private static LocalVersion copyOf(SourceVersion v, String source) {
    return new LocalVersion(
        v.key(), "x" + v.id(), 0, v.etag(), v.modified(), v.id(), source, "", "", false, null);
  }

  private static List<String> oldestFirst(SourceVersion... listed) {
    return HistoryAssembler.oldestFirst(List.of(listed)).stream().map(SourceVersion::id).toList();
  }

  private static LocalVersion originalOf(SourceVersion v) {
    var visible = new VisibleVersion(v.id(), v.etag(), "", false);
    return new LocalVersion(
        v.key(), v.id(), 0, v.etag(), v.modified(), null, null, "", "", false, visible);
  }

  @Test
  void replicaReusesWhatAnImportHasCopied() {
    var time = Instant.ofEpochMilli(1_234);
    var visible = new VisibleVersion("v1", "other", "", false);
    var copy = new LocalVersion("k", "x", 0, "etag", time, "v1", "0123", "", "", false, visible);
    var original = new SiteVersion("v1", 0, "etag", time, Map.of(), false);
    var history = new SiteHistory("k", List.of(original), false);
    assertThat(new ReplicatedKey(history, List.of(copy)).differs()).isFalse();
  }

  @Test
  void importSharesHistoryWithOriginalsButNeverLosesThem() {
    var shared = version("k", "null", 1, false);
    var local = List.of(originalOf(shared));
    var back = KeyComparison.of(List.of(shared, version("k", "v2", 2, true)), local, "s");
    assertThat(back.foreign()).isEmpty();
    assertThat(back.appendFrom()).isOne();

    var rewritten = KeyComparison.of(List.of(version("k", "null", 2, true)), local, "s");
    assertThat(rewritten.foreign()).isEqualTo(local);
    assertThat(rewritten.losses()).isEmpty();
  }

  private static ReplicatedKey replicated(Map<String, String> attributes, SourceVersion... local) {
    var version = new SiteVersion("v1", 0, "etag", Instant.ofEpochSecond(1), attributes, false);
    return new ReplicatedKey(
        new SiteHistory("k", List.of(version), false),
        Stream.of(local).map(ImportDecisionsTest::originalOf).toList());
  }

  @Test
  void formerPrimaryDiffersOnlyByItsOwnWritesAndAttributes() {
    var shared = version("k", "v1", 1, false);
    assertThat(replicated(Map.of(), shared).differs()).isFalse();
    assertThat(replicated(Map.of("acl", "ann;ann=READ"), shared).differs()).isTrue();
    assertThat(replicated(Map.of(), shared, version("k", "v2", 2, true)).comparison().losses())
        .containsValue(KeyComparison.Loss.DELETED)
        .hasSize(1);
  }

  @Test
  void primaryCanOnlyExtendAComplianceLock() {
    var now = Instant.EPOCH;
    var lock = new ObjectRetention(ObjectRetention.Mode.COMPLIANCE, now.plusSeconds(5));
    var present = lock.toAttributes();
    var longer = new ObjectRetention(lock.mode(), now.plusSeconds(9)).toAttributes();
    assertThat(ReplicatedKey.withBindingLock(Map.of(), present, now, false)).isEqualTo(present);
    assertThat(ReplicatedKey.withBindingLock(longer, present, now, false)).isEqualTo(longer);
    assertThat(ReplicatedKey.withBindingLock(present, longer, now, false)).isEqualTo(longer);
    assertThat(ReplicatedKey.withBindingLock(Map.of(), present, lock.until(), false)).isEmpty();

    var weak = new ObjectRetention(ObjectRetention.Mode.GOVERNANCE, lock.until()).toAttributes();
    assertThat(ReplicatedKey.withBindingLock(Map.of(), weak, now, false)).isEmpty();
    assertThat(ReplicatedKey.withBindingLock(Map.of(), weak, now, true)).isEqualTo(weak);
    assertThat(ReplicatedKey.withBindingLock(longer, weak, now, true)).isEqualTo(longer);
  }

  @Test
  void orderOfTheListingWinsOverTimes() {
    assertThat(
            oldestFirst(
                version("k", "v2", 1, true),
                version("k", "m", 9, false),
                version("k", "v1", 5, false)))
        .containsExactly("v1", "m", "v2");
  }

  @Test
  void markersThatAreListedApartAreMergedByTime() {
    assertThat(
            oldestFirst(
                version("k", "v2", 3, false), version("k", "v1", 1, false),
                version("k", "m2", 3, true), version("k", "m1", 2, false)))
        .containsExactly("v1", "m1", "v2", "m2");
  }

  @Test
  void keyThatSpansPagesIsHeldBackAndEndlessListingFails() {
    var assembler = new HistoryAssembler("");
    var next = Map.of("key-marker", "b[minio_cache:v2,return:]");
    var page =
        new SourceDocuments.ListingPage(
            List.of(version("b", "v", 1, true), version("c", "v", 1, true)), next);
    assertThat(assembler.add(page)).extracting(HistoryAssembler.History::key).containsExactly("c");
    assertThatThrownBy(() -> assembler.add(page)).hasMessageContaining("does not get past");
  }

  @Test
  void historyOfALongKeyIsBoundedByItsSize() {
    var key = "k".repeat(4_000);
    var versions = IntStream.range(0, 3_000).mapToObj(i -> version(key, "m" + i, 1, false));
    var page = new SourceDocuments.ListingPage(versions.toList(), null);
    assertThat(new HistoryAssembler("").add(page).getFirst().tooLong()).isTrue();
  }

  @Test
  void longPathsOfADocumentAreNotRetained() {
    var xml = "<r><N><N><a/><b/></N></N></r>".replace("N", "n".repeat(100));
    assertThat(SourceDocuments.parse(Buffer.buffer(xml)).texts()).hasSize(1);
  }

  private static LossSurvey losing(long lost, long copies) {
    return new LossSurvey(copies, lost, 0, 0, 1, 2, null);
  }

  @Test
  void largeShareOrTheNewestVersionsAreHeld() {
    var policy = DeletionPolicy.INITIAL;
    var now = Instant.EPOCH;
    assertThat(policy.reasonToHold(losing(199, 1_000), now)).isNull();
    assertThat(policy.reasonToHold(losing(200, 1_000), now)).isEqualTo(HoldReason.LARGE);
    assertThat(policy.reasonToHold(losing(1, 1), now)).isNull();
    assertThat(policy.reasonToHold(losing(2, 2), now)).isEqualTo(HoldReason.LARGE);
    assertThat(policy.reasonToHold(losing(10, 20), now)).isEqualTo(HoldReason.LARGE);
    assertThat(policy.reasonToHold(losing(3, 5), now)).isEqualTo(HoldReason.LARGE);
    assertThat(policy.reasonToHold(new LossSurvey(1_000, 11, 0, 0, 3, 2, null), now))
        .isEqualTo(HoldReason.ROLLED_BACK);
  }

  @Test
  void deletionsAddUpForADayEvenIfNewObjectsTakeTheirPlace() {
    var recent = new DeletionPolicy.RecentDeletions(Instant.EPOCH, 1_000, 195);
    var policy = new DeletionPolicy("", null, recent);
    assertThat(policy.reasonToHold(losing(5, 1_000), Instant.ofEpochSecond(80_000))).isNotNull();
    assertThat(policy.reasonToHold(losing(5, 1_000), Instant.ofEpochSecond(90_000))).isNull();
  }

  @Test
  void claimOfAnEarlierReleaseSuspectsABucketThatIsYoungerThanItsCopy() {
    var policy = DeletionPolicy.of(Map.of("versioning", ""));
    var copied = Instant.parse("2026-06-01T00:00:00Z");
    assertThat(policy.isRecreated("2026-05-01T00:00:00Z", copied)).isFalse();
    assertThat(policy.isRecreated("2026-07-01T00:00:00Z", copied)).isTrue();
    assertThat(policy.isRecreated("", copied)).isFalse();
    assertThat(policy.afterVanishing().isRecreated("", copied)).isTrue();
  }

  @Test
  void comparisonFindsMisplacedObsoleteAndForeignVersions() {
    var source =
        List.of(
            version("k", "a", 1, false), version("k", "b", 2, false), version("k", "c", 3, true));
    var gone = copyOf(version("k", "gone", 0, false), "ours");
    var other = copyOf(version("k", "other", 0, false), "theirs");
    var local =
        List.of(
            gone,
            other,
            copyOf(source.get(0), "ours"),
            copyOf(source.get(2), "ours"),
            copyOf(source.get(1), "ours"));

    var comparison = KeyComparison.of(source, local, "ours");

    assertThat(comparison.obsolete()).containsExactly(gone);
    assertThat(comparison.foreign()).containsExactly(other);
    assertThat(comparison.firstMisplaced()).isEqualTo(1);
    assertThat(comparison.isComplete()).isFalse();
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

  @Test
  void etagDoesNotDependOnHowTheDataArrives() {
    var whole = new EtagCalculator(List.of(2L, 2L, 1L)).update(Buffer.buffer("abcde")).finish();
    var pieces = new EtagCalculator(List.of(2L, 2L, 1L));
    Stream.of("ab", "c", "de").map(Buffer::buffer).forEach(pieces::update);
    assertThat(pieces.finish()).isEqualTo(whole).endsWith("-3");
    assertThat(new EtagCalculator(List.of(1L, 3L, 1L)).update(Buffer.buffer("abcde")).finish())
        .isNotEqualTo(whole);
  }
}
