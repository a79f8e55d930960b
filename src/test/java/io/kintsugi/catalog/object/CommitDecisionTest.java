package io.kintsugi.catalog.object;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.bucket.VersioningMode.Succession;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.object.CommitDecision.Create;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.catalog.object.CommitDecision.Known;
import io.kintsugi.catalog.object.CommitDecision.KnownVersion;
import io.kintsugi.catalog.object.CommitDecision.Refused;
import io.kintsugi.catalog.object.CommitDecision.Replace;
import io.kintsugi.catalog.object.CommitDecision.Seen;
import io.kintsugi.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the outcome of a commit for each catalog state.
class CommitDecisionTest {
  private static final String SESSION = "00000000000000a1";
  private static final Head HEAD = new Head(new UUID(1, 2), "e1", true);
  private static final LockedBucket BUCKET = new LockedBucket(7, VersioningMode.NEVER);

  private static String id(long counter) {
    return SESSION + "%016x".formatted(counter);
  }

  private static CommitObject member(WritePrecondition condition, Segment... segments) {
    long size = 0;
    for (var segment : segments) {
      size += segment.sizeBytes();
    }
    var info = new ObjectInfo(size, "e2", null, Map.of(), Map.of(), Instant.EPOCH);
    return new CommitObject(
        SESSION, "b", "k", segments[0].writeId(), info, List.of(segments), condition);
  }

  private static Segment segment(int ordinal, long offset, String... attempts) {
    var locations = new ArrayList<ShardLocation>();
    for (int i = 0; i < attempts.length; i++) {
      locations.add(new ShardLocation(i, attempts[i], "o" + i, "aa", true));
    }
    return new Segment(
        ordinal,
        id(100 + ordinal),
        offset,
        10,
        new ErasureLayout(1, 1),
        1,
        "ab".repeat(32),
        List.of("cd".repeat(32), "ef".repeat(32)),
        10,
        locations);
  }

  private static Segment segment() {
    return segment(0, 0, id(101), id(102));
  }

  private static FailureCode refused(CommitDecision decision) {
    assertThat(decision).isInstanceOf(Refused.class);
    return decision instanceof Refused(var failure) ? failure.code() : FailureCode.INTERNAL_ERROR;
  }

  @ParameterizedTest
  @CsvSource(
      nullValues = "-",
      value = {
        "-, -, -, true",
        "-, -, e1, true",
        "*, -, -, false",
        "*, -, e1, true",
        "e1, -, e1, true",
        "e1, -, e2, false",
        "e1, -, -, false",
        "-, *, -, true",
        "-, *, e1, false",
        "-, e1, e1, false",
        "-, e1, e2, true",
        "-, e1, -, true",
        "e1, e1, e1, false",
      })
  void aConditionHoldsOrNot(String match, String noneMatch, String etag, boolean holds) {
    assertThat(CommitDecision.holds(new WritePrecondition(match, noneMatch), etag))
        .isEqualTo(holds);
  }

  @Test
  void aNewKeyIsCreatedAndAKnownOneReplaced() {
    var member = member(WritePrecondition.NONE, segment());
    assertThat(CommitDecision.decide(member, new Seen(null, 0L, BUCKET, null, null)))
        .isEqualTo(new Create(7, true));
    assertThat(CommitDecision.decide(member, new Seen(null, 0L, BUCKET, HEAD, null)))
        .isEqualTo(new Replace(7, new Succession(true, null, List.of(HEAD.versionId()))));
  }

  @ParameterizedTest
  @CsvSource(
      nullValues = "-",
      value = {
        // versioning, current, noncurrent null version -> new is null, superseded, deleted
        "NEVER, null, -, true, -, current",
        "ENABLED, null, -, false, current, -",
        "ENABLED, named, past, false, current, -",
        "SUSPENDED, null, -, true, -, current",
        "SUSPENDED, named, -, true, current, -",
        "SUSPENDED, named, past, true, current, past",
        "SUSPENDED, -, -, true, -, -",
      })
  void aVersionDiesOnlyWhereTheBucketKeepsNone(
      VersioningMode versioning,
      String current,
      String other,
      boolean nullVersion,
      String livesOn,
      String dies) {
    var ids = Map.of("current", new UUID(3, 1), "past", new UUID(3, 2));
    var head = current == null ? null : new Head(new UUID(3, 1), "e", current.equals("null"));
    var pastNull = other == null ? null : new Head(new UUID(3, 2), "e", true);
    assertThat(versioning.succeed(head, pastNull))
        .isEqualTo(
            new Succession(
                nullVersion,
                livesOn == null ? null : ids.get(livesOn),
                dies == null ? List.of() : List.of(ids.getOrDefault(dies, new UUID(0, 0)))));
  }

  @Test
  void aDeleteMarkerIsNoObjectToAnyCondition() {
    var enabled = new LockedBucket(7, VersioningMode.ENABLED);
    var marker = new Head(new UUID(4, 4), null, false);
    var seen = new Seen(null, 0L, enabled, marker, null);
    assertThat(CommitDecision.decide(member(new WritePrecondition(null, "*"), segment()), seen))
        .isEqualTo(new Replace(7, new Succession(false, marker.versionId(), List.of())));
    assertThat(
            refused(
                CommitDecision.decide(member(new WritePrecondition("*", null), segment()), seen)))
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
  }

  @Test
  void whatWasCommittedBeforeIsAnsweredTheSameWhateverHasHappenedSince() {
    var member = member(new WritePrecondition(null, "*"), segment());
    var committed = new Committed(member.versionId(), 5, member.info());
    var seen = new Seen(new KnownVersion("b/k", committed), null, null, HEAD, null);
    assertThat(CommitDecision.decide(member, seen)).isEqualTo(new Known(committed));
    var other = new Seen(new KnownVersion("b/other", committed), 0L, BUCKET, null, null);
    assertThat(refused(CommitDecision.decide(member, other))).isEqualTo(FailureCode.CONFLICT);
  }

  @Test
  void aMemberWithoutSessionBucketOrConditionIsRefusedForThatReason() {
    var member = member(new WritePrecondition(null, "*"), segment());
    assertThat(refused(CommitDecision.decide(member, new Seen(null, null, BUCKET, null, null))))
        .isEqualTo(FailureCode.CONFLICT);
    assertThat(refused(CommitDecision.decide(member, new Seen(null, 0L, null, null, null))))
        .isEqualTo(FailureCode.NOT_FOUND);
    assertThat(refused(CommitDecision.decide(member, new Seen(null, 0L, BUCKET, HEAD, null))))
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
  }

  @Test
  void everyCounterMustBeAtOrAboveLowWater() {
    var member = member(WritePrecondition.NONE, segment());
    assertThat(CommitDecision.decide(member, new Seen(null, 100L, BUCKET, null, null)))
        .isEqualTo(new Create(7, true));
    assertThat(refused(CommitDecision.decide(member, new Seen(null, 101L, BUCKET, null, null))))
        .isEqualTo(FailureCode.CONFLICT);
    var lateAttempt = member(WritePrecondition.NONE, segment(0, 0, id(101), id(99)));
    assertThat(
            refused(CommitDecision.decide(lateAttempt, new Seen(null, 100L, BUCKET, null, null))))
        .isEqualTo(FailureCode.CONFLICT);
  }

  @Test
  void aCommitThatNoStateCouldMakeRightIsInvalid() {
    CommitDecision.require(member(WritePrecondition.NONE, segment()));
    for (var bad :
        List.of(
            member(WritePrecondition.NONE, segment(1, 0, id(1), id(2))),
            member(WritePrecondition.NONE, segment(0, 3, id(1), id(2))),
            member(WritePrecondition.NONE, segment(0, 0, id(1))),
            member(WritePrecondition.NONE, segment(0, 0, id(1), "ff".repeat(16))),
            member(WritePrecondition.NONE, segment(0, 0, id(1), "no id")))) {
      assertThatThrownBy(() -> CommitDecision.require(bad))
          .isInstanceOfSatisfying(
              KintsugiException.class,
              f -> assertThat(f.code()).isEqualTo(FailureCode.INVALID_REQUEST));
    }
  }

  @ParameterizedTest
  @CsvSource({"a,true", "ä𝄞,true", "'',false"})
  void aKeyIsSomeText(String key, boolean good) {
    assertThat(accepts(key)).isEqualTo(good);
  }

  @Test
  void aKeyIsWellFormedWithoutNulAndOfAtMost1024Bytes() {
    assertThat(accepts("a\u0000b")).isFalse();
    assertThat(accepts("a\uD834")).isFalse();
    assertThat(accepts("\uDD1Ea")).isFalse();
    assertThat(accepts("ä".repeat(512))).isTrue();
    assertThat(accepts("ä".repeat(512) + "a")).isFalse();
  }

  private static boolean accepts(String key) {
    try {
      SqlIds.requireKey(key);
      return true;
    } catch (KintsugiException refused) {
      return !refused.is(FailureCode.INVALID_REQUEST);
    }
  }
}
