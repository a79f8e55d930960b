package io.kintsugi.storage.importer.site;

import static io.kintsugi.storage.importer.TestVersions.version;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.CatalogImportContract.VisibleVersion;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.importer.SiteFeedContract.SiteVersion;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.storage.importer.TestVersions;
import io.kintsugi.storage.importer.copy.DeletionRound;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.copy.Removal;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests what a replica makes of a key, without a catalog.
class ReplicatedKeyTest {
  @Test
  void replicaReusesWhatAnImportHasCopied() {
    var time = Instant.ofEpochMilli(1_234);
    var visible = new VisibleVersion("v1", "other", "", false);
    var copy =
        new LocalVersion("k", "x", 0, "etag", time, "v1", "0123", "", "", false, false, visible);
    var original = new SiteVersion("v1", 0, "etag", time, Map.of(), false, null);
    var history = new SiteHistory("k", List.of(original), false);
    assertThat(new ReplicatedKey(history, List.of(copy)).differs()).isFalse();
  }

  private static ReplicatedKey replicated(Map<String, String> attributes, SourceVersion... local) {
    var version =
        new SiteVersion("v1", 0, "etag", Instant.ofEpochSecond(1), attributes, false, null);
    return new ReplicatedKey(
        new SiteHistory("k", List.of(version), false),
        Stream.of(local).map(TestVersions::originalOf).toList());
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

  @ParameterizedTest
  @CsvSource({
    "DELETE,      CHANGED, plain,  DELETE,      KEEP",
    "DELETE,      LARGE,   plain,  DELETE,      KEEP",
    "DELETE,      CHANGED, locked, KEEP,        CONFLICT",
    "DELETE,      CHANGED, sse-c,  KEEP,        KEEP",
    "DELETE,      FOUND,   plain,  RETAIN,      KEEP",
    "SPARE,       FOUND,   plain,  RETAIN,      KEEP",
    "SPARE,       FOUND,   sse-c,  KEEP,        KEEP",
    "KEEP,        CHANGED, plain,  KEEP,        KEEP",
    "KEEP,        FOUND,   locked, KEEP,        CONFLICT",
    "KEEP_LOCKED, FOUND,   plain,  KEEP_LOCKED, KEEP_LOCKED",
    "KEEP_LOCKED, FOUND,   locked, KEEP_LOCKED, KEEP_LOCKED"
  })
  void onlyWhatTheFeedNamesIsDeletedLikeAClientWould(
      AbsenceRule absence, BacklogLane lane, String copy, Removal obsolete, Removal misplaced) {
    var rules = new ReplicaRules(absence, lane);

    assertThat(rules.onObsolete(TestVersions.copyThatIs(copy))).isEqualTo(obsolete);
    assertThat(rules.onMisplaced(TestVersions.copyThatIs(copy))).isEqualTo(misplaced);
  }

  @Test
  void secondWalkThatRc3HasStoredKeepsWhatItFinds() {
    var json =
        "{\"after\":\"k\",\"intactThrough\":\"k\",\"survey\":%s,\"hold\":null,\"allowance\":3}"
            .formatted(JsonCodec.encodeToString(LossSurvey.EMPTY));

    assertThat(JsonCodec.decode(json, SiteComparison.Scan.class).round())
        .isEqualTo(new DeletionRound(DeletionRound.Phase.FOLLOWING, null, 3));
  }
}
