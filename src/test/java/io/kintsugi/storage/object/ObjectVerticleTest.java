package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.ShardCheckStatus;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.kintsugi.testing.InMemoryCatalog;
import io.kintsugi.testing.ShardChecks;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

/// Tests put, get and copy against a fake catalog and fake origins (F2, F13).
class ObjectVerticleTest extends ObjectTestBase {
  @Test
  void roundTripsObjectsOfBoundarySizes() throws Exception {
    int[] sizes = {
      0, 1, 63, 16_384, 131_071, 131_072, 131_073, STRIPE - 1, STRIPE, STRIPE + 1, 4 * STRIPE + 99
    };
    for (int size : sizes) {
      var body = ObjectFixture.randomBytes(size, size);
      var stored = fixture.put("k" + size, body);
      assertContent("k" + size, body);
      assertThat(stored.info().etag()).isEqualTo(md5(body));
      assertThat(stored.info().metadata()).containsEntry("owner", "ann");
      var layout = size <= 131_072 ? new ErasureLayout(1, 2) : new ErasureLayout(3, 2);
      assertThat(fixture.segment("k" + size, 0).layout()).isEqualTo(layout);
      assertThat(fixture.segment("k" + size, 0).writeId()).isEqualTo(stored.versionId());
    }
    assertNoDamage();
  }

  @Test
  void everyWrittenShardVerifies() {
    for (int size : new int[] {0, 1, 200_000, 2 * STRIPE + 1}) {
      fixture.put("k", ObjectFixture.randomBytes(size, size));
      var segment = fixture.segment("k", 0);
      var footers = new HashSet<String>();
      for (var location : segment.locations()) {
        var file = fixture.shardFile(segment, location).getBytes();
        assertThat(location.durable()).isTrue();
        assertThat(file).hasSize((int) segment.shardBytes());
        var name = StoragePaths.parse(ObjectFixture.shardName(segment, location)).orElseThrow();
        var report =
            ShardChecks.check(
                ShardChecker.Depth.DEEP,
                ShardChecker.ExpectedShard.of(name),
                KeyRing.of(ObjectFixture.KEY),
                file);
        assertThat(report.status()).as("%s", report).isEqualTo(ShardCheckStatus.HEALTHY);
        int from = file.length - segment.footerBytes();
        footers.add(ShardDigest.ofFooter(Arrays.copyOfRange(file, from, file.length)));
      }
      assertThat(footers).containsExactly(segment.footerSha256());
    }
  }

  @Test
  void splitsLargeObjectIntoSegments() throws Exception {
    redeploy(new DataPathConfig(1_000_000, 1_500, 30_000, 1_000, 200, 131_072, 2_000));
    var body = ObjectFixture.randomBytes(5, 3_000_000);
    var stored = fixture.put("long", body);
    var segments =
        Objects.requireNonNull(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "long"))
            .segments();
    assertThat(segments).extracting(Segment::offset).containsExactly(0L, 1_000_000L, 2_000_000L);
    assertThat(segments).extracting(Segment::ordinal).containsExactly(0, 1, 2);
    assertThat(stored.info().etag()).isEqualTo(md5(body));
    assertThat(manifest(segments.get(0)).etag()).isNull();
    assertThat(manifest(segments.get(2)).etag()).isEqualTo(md5(body));
    assertThat(manifest(segments.get(2)).draft().segment().objectSizeBytes()).isEqualTo(3_000_000);
    assertContent("long", body);
    var download = fixture.get("long", 999_990L, 2_000_010L, null);
    assertThat(download.bytes()).isEqualTo(body.getBuffer(999_990, 2_000_011));
  }

  @Test
  void returnsExactRange() {
    int size = 3 * STRIPE + 777;
    var body = ObjectFixture.randomBytes(7, size);
    fixture.put("k", body);
    var random = new Random(7);
    for (int round = 0; round < 30; round++) {
      int first = random.nextInt(size);
      int last =
          round % 3 == 0 ? Math.min(size - 1, first + 9) : first + random.nextInt(size - first);
      var download = fixture.get("k", (long) first, (long) last, null);
      assertThat(download.head().offset()).isEqualTo(first);
      assertThat(download.bytes().equals(body.getBuffer(first, last + 1)))
          .as("%d-%d", first, last)
          .isTrue();
    }
    var suffix = fixture.get("k", null, null, 5L);
    assertThat(suffix.bytes()).isEqualTo(body.getBuffer(size - 5, size));
    var rest = fixture.get("k", size - 1L, 10L * size, null);
    assertThat(rest.bytes()).isEqualTo(body.getBuffer(size - 1, size));
  }

  @Test
  void smallRangeReadsOnlyOneBlock() throws Exception {
    // Use the default timeouts to avoid hedged reads.
    redeploy(DataPathConfig.DEFAULT);
    fixture.put("k", ObjectFixture.randomBytes(7, 3 * STRIPE));
    long before = fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum();
    fixture.get("k", (long) STRIPE, STRIPE + 99L, null);
    long sent = fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum() - before;
    assertThat(sent).isEqualTo(262_144);
  }

  @Test
  void unsatisfiableRangeReportsObjectSize() {
    fixture.put("k", ObjectFixture.randomBytes(1, 10));
    fixture.put("empty", Buffer.buffer());
    var failure = fixture.expectFailure(() -> fixture.getAsync("k", 10L, null, null));
    assertThat(failure.code()).isEqualTo(FailureCode.INVALID_RANGE);
    assertThat(failure.detail("size")).isEqualTo("10");
    assertThat(fixture.expectFailure(() -> fixture.getAsync("empty", 0L, null, null)).code())
        .isEqualTo(FailureCode.INVALID_RANGE);
    assertThat(fixture.expectFailure(() -> fixture.getAsync("none", null, null, null)).code())
        .isEqualTo(FailureCode.NOT_FOUND);
  }

  @Test
  void instancesUseSeparateSessions() throws Exception {
    fixture.awaitUntil(() -> fixture.catalog.sessionCount.get() == 1);
    await(vertx.undeploy(deploymentId));

    deploy(CONFIG, 64_000_000, 2);
    fixture.awaitUntil(() -> fixture.catalog.sessionCount.get() == 3);
    for (int i = 0; i < 6; i++) {
      var body = ObjectFixture.randomBytes(i, 1000);
      fixture.put("k" + i, body);
      assertContent("k" + i, body);
    }
    assertThat(fixture.catalog.objects.commits)
        .extracting(CommitObject::sessionId)
        .contains(InMemoryCatalog.sessionId(2), InMemoryCatalog.sessionId(3));
    assertThat(fixture.catalog.objects.commits)
        .extracting(CommitObject::versionId)
        .doesNotHaveDuplicates();
  }

  @Test
  void storesPartUnderItsUpload() throws Exception {
    var body = ObjectFixture.randomBytes(1, STRIPE + 5);
    var part = fixture.call(() -> fixture.putPartAsync("k", ObjectFixture.UPLOAD, 7, body));
    assertThat(part.etag()).isEqualTo(md5(body));
    var commit = fixture.catalog.uploads.committedParts.getFirst();
    assertThat(commit.number()).isEqualTo(7);
    assertThat(commit.segments()).hasSize(1);
    var manifest = manifest(commit.segments().getFirst());
    assertThat(manifest.partMd5()).isEqualTo(md5(body));
    assertThat(manifest.draft().version()).isNull();
    assertThat(manifest.draft().attributes().metadata()).containsEntry("a", "b");
    var failure = fixture.expectFailure(() -> fixture.putPartAsync("k", "f".repeat(32), 7, body));
    assertThat(failure.detail("what")).isEqualTo("upload");
  }

  @Test
  void copyRewritesVerifiedData() {
    var body = ObjectFixture.randomBytes(1, 2 * STRIPE + 5);
    fixture.put("k", body);
    fixture.flipBit(fixture.segment("k", 0), 0, 4096 + 300);
    var copied = fixture.call(() -> fixture.copyAsync("k", "copy", null, null));
    assertThat(copied.info().metadata()).containsEntry("owner", "ann");
    assertContent("copy", body);
    assertThat(fixture.segment("copy", 0).writeId())
        .isNotEqualTo(fixture.segment("k", 0).writeId());
    fixture.awaitUntil(() -> fixture.catalog.damages().size() == 1);
  }

  @Test
  void selfCopyReplacesMetadata() {
    var body = ObjectFixture.randomBytes(1, 500);
    var before = fixture.put("k", body);
    var info = new ObjectInfo(0, "", "image/png", Map.of(), Map.of("owner", "bob"), Instant.EPOCH);
    var after = fixture.call(() -> fixture.copyAsync("k", "k", null, info));
    assertThat(after.versionId()).isNotEqualTo(before.versionId());
    assertThat(after.info().etag()).isEqualTo(before.info().etag());
    assertThat(after.info().contentType()).isEqualTo("image/png");
    assertContent("k", body);
  }

  @Test
  void copyChecksSourcePrecondition() {
    fixture.put("k", ObjectFixture.randomBytes(1, 500));
    var other = new WritePrecondition("0".repeat(32), null);
    assertThat(fixture.expectFailure(() -> fixture.copyAsync("k", "copy", other, null)).code())
        .isEqualTo(FailureCode.PRECONDITION_FAILED);
    assertThat(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "copy")).isNull();
  }

  @Test
  void copiesRangeToPart() throws Exception {
    var body = ObjectFixture.randomBytes(1, 2 * STRIPE);
    fixture.put("k", body);
    var part = fixture.call(() -> fixture.copyPartAsync("k", 100L, STRIPE + 99L));
    assertThat(part.sizeBytes()).isEqualTo(STRIPE);
    assertThat(part.etag()).isEqualTo(md5(body.getBuffer(100, STRIPE + 100)));
  }

  @Test
  void partCopyRejectsRangeBeyondSource() {
    fixture.put("k", ObjectFixture.randomBytes(1, 500));
    var refused = fixture.expectFailure(() -> fixture.copyPartAsync("k", 100, 500));
    assertThat(refused.code()).isEqualTo(FailureCode.INVALID_RANGE);
    assertThat(refused.detail("size")).isEqualTo("500");
  }

  @Test
  void concurrentWritesWaitForMemory() throws Exception {
    redeploy(CONFIG, 900_000);
    var body = ObjectFixture.randomBytes(1, 200_000);
    fixture.call(() -> {
      var puts = new ArrayList<Future<?>>();
      for (int i = 0; i < 12; i++) {
        puts.add(fixture.putAsync("k" + i, body, body.length(), WritePrecondition.NONE));
      }
      return Future.all(puts);
    });
    for (int i = 0; i < 12; i++) {
      assertContent("k" + i, body);
    }
  }
}
