package io.kintsugi.metadata.catalog.object;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.CommitDecision.AlreadyCommitted;
import io.kintsugi.metadata.catalog.object.CommitDecision.Create;
import io.kintsugi.metadata.catalog.object.CommitDecision.ExistingVersion;
import io.kintsugi.metadata.catalog.object.CommitDecision.LockedState;
import io.kintsugi.metadata.catalog.object.CommitDecision.Rejected;
import io.kintsugi.metadata.catalog.object.CommitDecision.Replace;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.metadata.catalog.object.VersioningMode.VersionTransition;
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
  private static final VersionRef HEAD =
      new VersionRef(new UUID(1, 2), "e1", true, 0, Instant.EPOCH);
  private static final LockedBucket BUCKET =
      new LockedBucket(
          7,
          VersioningMode.NEVER,
          null,
          Instant.EPOCH,
          Instant.EPOCH,
          false,
          SiteWriteFence.OPEN,
          false);

  private static String id(long counter) {
    return SESSION + "%016x".formatted(counter);
  }

  private static CommitObject request(WritePrecondition condition, Segment... segments) {
    long size = 0;
    for (var segment : segments) {
      size += segment.sizeBytes();
    }
    var info = new ObjectInfo(size, "e2", null, Map.of(), Map.of(), Instant.EPOCH);
    return new CommitObject(
        SESSION, "b", "k", segments[0].writeId(), info, List.of(segments), condition, 0, null);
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

  private static FailureCode rejectionCode(CommitDecision decision) {
    assertThat(decision).isInstanceOf(Rejected.class);
    return decision instanceof Rejected(var failure) ? failure.code() : FailureCode.INTERNAL_ERROR;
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
  void evaluatesPreconditions(String match, String noneMatch, String etag, boolean satisfied) {
    assertThat(new WritePrecondition(match, noneMatch).matchesEtag(etag)).isEqualTo(satisfied);
  }

  @Test
  void createsNewKeyAndReplacesExisting() {
    var request = request(WritePrecondition.NONE, segment());
    assertThat(CommitDecision.decide(request, new LockedState(null, 0L, BUCKET, null, null)))
        .isEqualTo(new Create(7, true));
    assertThat(CommitDecision.decide(request, new LockedState(null, 0L, BUCKET, HEAD, null)))
        .isEqualTo(new Replace(7, new VersionTransition(true, null, List.of(HEAD.versionId()))));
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
  void overwritesOnlyNullVersions(
      VersioningMode versioning,
      String current,
      String other,
      boolean nullVersion,
      String superseded,
      String deleted) {
    var ids = Map.of("current", new UUID(3, 1), "past", new UUID(3, 2));
    var head =
        current == null
            ? null
            : new VersionRef(new UUID(3, 1), "e", current.equals("null"), 0, Instant.EPOCH);
    var noncurrentNull =
        other == null ? null : new VersionRef(new UUID(3, 2), "e", true, 0, Instant.EPOCH);
    assertThat(versioning.transition(head, noncurrentNull))
        .isEqualTo(
            new VersionTransition(
                nullVersion,
                superseded == null ? null : ids.get(superseded),
                deleted == null ? List.of() : List.of(ids.getOrDefault(deleted, new UUID(0, 0)))));
  }

  @Test
  void bucketIsNewerThanAWriteUnlessTheClockWasSetBack() {
    var now = Instant.EPOCH;
    var recent =
        new LockedBucket(
            7,
            VersioningMode.NEVER,
            null,
            now,
            now.minusMillis(10),
            false,
            SiteWriteFence.OPEN,
            false);
    assertThat(recent.wasCreatedWithin(11)).isTrue();
    assertThat(recent.wasCreatedWithin(10)).isFalse();
    var future =
        new LockedBucket(
            7,
            VersioningMode.NEVER,
            null,
            now,
            now.plusSeconds(60),
            false,
            SiteWriteFence.OPEN,
            false);
    assertThat(future.wasCreatedWithin(11)).isFalse();
  }

  @Test
  void preconditionsTreatDeleteMarkerAsAbsent() {
    var enabled =
        new LockedBucket(
            7,
            VersioningMode.ENABLED,
            null,
            Instant.EPOCH,
            Instant.EPOCH,
            false,
            SiteWriteFence.OPEN,
            false);
    var marker = new VersionRef(new UUID(4, 4), null, false, 0, Instant.EPOCH);
    var state = new LockedState(null, 0L, enabled, marker, null);
    assertThat(CommitDecision.decide(request(new WritePrecondition(null, "*"), segment()), state))
        .isEqualTo(new Replace(7, new VersionTransition(false, marker.versionId(), List.of())));
    assertThat(
            rejectionCode(
                CommitDecision.decide(request(new WritePrecondition("*", null), segment()), state)))
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
  }

  @Test
  void retryReturnsOriginalResult() {
    var request = request(new WritePrecondition(null, "*"), segment());
    var committed = new CommitResult(request.versionId(), 5, request.info(), null);
    var state = new LockedState(new ExistingVersion("b/k", committed), null, null, HEAD, null);
    assertThat(CommitDecision.decide(request, state)).isEqualTo(new AlreadyCommitted(committed));
    var other = new LockedState(new ExistingVersion("b/other", committed), 0L, BUCKET, null, null);
    assertThat(rejectionCode(CommitDecision.decide(request, other)))
        .isEqualTo(FailureCode.CONFLICT);
  }

  @Test
  void rejectsClosedSessionMissingBucketAndFailedPrecondition() {
    var request = request(new WritePrecondition(null, "*"), segment());
    assertThat(
            rejectionCode(
                CommitDecision.decide(request, new LockedState(null, null, BUCKET, null, null))))
        .isEqualTo(FailureCode.CONFLICT);
    assertThat(
            rejectionCode(
                CommitDecision.decide(request, new LockedState(null, 0L, null, null, null))))
        .isEqualTo(FailureCode.NOT_FOUND);
    assertThat(
            rejectionCode(
                CommitDecision.decide(request, new LockedState(null, 0L, BUCKET, HEAD, null))))
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
  }

  @Test
  void rejectsCountersBelowLowWatermark() {
    var request = request(WritePrecondition.NONE, segment());
    assertThat(CommitDecision.decide(request, new LockedState(null, 100L, BUCKET, null, null)))
        .isEqualTo(new Create(7, true));
    assertThat(
            rejectionCode(
                CommitDecision.decide(request, new LockedState(null, 101L, BUCKET, null, null))))
        .isEqualTo(FailureCode.CONFLICT);
    var lateAttempt = request(WritePrecondition.NONE, segment(0, 0, id(101), id(99)));
    assertThat(
            rejectionCode(
                CommitDecision.decide(
                    lateAttempt, new LockedState(null, 100L, BUCKET, null, null))))
        .isEqualTo(FailureCode.CONFLICT);
  }

  @Test
  void rejectsMalformedRequests() {
    CommitDecision.validate(request(WritePrecondition.NONE, segment()));
    for (var bad :
        List.of(
            request(WritePrecondition.NONE, segment(1, 0, id(1), id(2))),
            request(WritePrecondition.NONE, segment(0, 3, id(1), id(2))),
            request(WritePrecondition.NONE, segment(0, 0, id(1))),
            request(WritePrecondition.NONE, segment(0, 0, id(1), "ff".repeat(16))),
            request(WritePrecondition.NONE, segment(0, 0, id(1), "no id")))) {
      assertThatThrownBy(() -> CommitDecision.validate(bad))
          .isInstanceOfSatisfying(
              KintsugiException.class,
              f -> assertThat(f.code()).isEqualTo(FailureCode.INVALID_REQUEST));
    }
  }

  @ParameterizedTest
  @CsvSource({"a,true", "ä𝄞,true", "'',false"})
  void keyMustNotBeEmpty(String key, boolean valid) {
    assertThat(accepts(key)).isEqualTo(valid);
  }

  @Test
  void keyMustBeValidUnicodeOfAtMost1024Bytes() {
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
    } catch (KintsugiException failure) {
      return !failure.is(FailureCode.INVALID_REQUEST);
    }
  }
}
