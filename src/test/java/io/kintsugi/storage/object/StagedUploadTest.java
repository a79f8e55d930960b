package io.kintsugi.storage.object;

import static io.kintsugi.storage.object.ObjectFixture.randomBytes;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.PutObject;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Uploads while a stalled client holds all the memory that clients can hold.
@Tag("slow")
class StagedUploadTest extends ObjectTestBase {
  private static final int SEGMENT_BYTES = 512 * 1024;

  /// Returns the body stream of the stalled upload.
  private ByteStreamSink deployWithStalledUpload(Path spool) throws Exception {
    extraConfig.put("spoolDirectory", spool.toString()).put("stagedSegmentBytes", SEGMENT_BYTES);
    redeploy(CONFIG, 6_000_000);
    return fixture.call(() -> {
      var sink = fixture.env().streams().offer();
      var request =
          new PutObject(
              ObjectFixture.BUCKET,
              "stalled",
              1 << 30,
              null,
              Map.of(),
              Map.of(),
              WritePrecondition.NONE,
              sink.offer(),
              Map.of(),
              null,
              null,
              null,
              null);
      fixture.env().bus().requestWithBody(sink, ObjectContract.PUT_OBJECT, request);
      return fixture.pollUntil(() -> !sink.writeQueueFull(), 1500).map(sink);
    });
  }

  private int segmentCount(String key) {
    return Objects.requireNonNull(fixture.catalog.objects.entry(ObjectFixture.BUCKET, key))
        .segments()
        .size();
  }

  @Test
  void concurrentUploadsAreStoredInStagedSegments() throws Exception {
    deployWithStalledUpload(directory);
    var bodies =
        IntStream.of(
                0, 1000, 300_000, SEGMENT_BYTES, SEGMENT_BYTES + 1, 2 * SEGMENT_BYTES + 200_000)
            .mapToObj(size -> randomBytes(size, size))
            .toList();

    List<ObjectContract.ObjectStored> stored =
        fixture
            .call(() ->
                Future.all(
                    bodies.stream()
                        .map(body ->
                            fixture.putAsync(
                                "k" + body.length(), body, body.length(), WritePrecondition.NONE))
                        .toList()))
            .list();

    for (int i = 0; i < bodies.size(); i++) {
      var body = bodies.get(i);
      assertContent("k" + body.length(), body);
      assertThat(stored.get(i).info().etag()).isEqualTo(md5(body));
      assertThat(segmentCount("k" + body.length()))
          .isEqualTo(Math.max(1, Math.ceilDiv(body.length(), SEGMENT_BYTES)));
    }
  }

  @Test
  void encryptedUploadIsSuspendedBetweenBatches() throws Exception {
    deployWithStalledUpload(directory);
    var body = randomBytes(1, 2 * SEGMENT_BYTES);

    var stored = fixture.call(() -> fixture.putEncrypted("k", body, body.length()));

    assertThat(stored.info().etag()).isEqualTo(md5(body));
    assertThat(segmentCount("k")).isEqualTo(3);
    assertContent("k", body);
  }

  @Test
  void partIsStagedWholeAndCopiesWaitTheirTurn() throws Exception {
    deployWithStalledUpload(directory);
    var body = randomBytes(1, 2 * SEGMENT_BYTES + 5);

    var part = fixture.call(() -> fixture.putPartAsync("k", ObjectFixture.UPLOAD, 1, body));
    fixture.put("k", body);
    fixture.call(() ->
        Future.all(
            fixture.copyAsync("k", "a", null, null), fixture.copyAsync("k", "b", null, null)));

    assertThat(part.etag()).isEqualTo(md5(body));
    assertContent("b", body);
  }

  @Test
  void invalidBodiesStoreNothing() throws Exception {
    deployWithStalledUpload(directory);
    var body = randomBytes(1, SEGMENT_BYTES + 200_000);

    for (long declared : new long[] {body.length() - 1, body.length() + 1, 4 * SEGMENT_BYTES}) {
      var failure =
          fixture.expectFailure(
              () -> fixture.putAsync("k", body, declared, WritePrecondition.NONE));
      assertThat(failure.is(FailureReason.INCOMPLETE_BODY)).as("declared " + declared).isTrue();
    }
    var aborted = fixture.expectFailure(() -> fixture.putAndAbort("k", body, body.length()));

    assertThat(aborted.code()).isEqualTo(FailureCode.CANCELLED);
    assertThat(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k")).isNull();
  }

  @Test
  void uploadThatCannotBeStagedWaitsForMemory() throws Exception {
    var stalled = deployWithStalledUpload(Files.createFile(directory.resolve("not-a-directory")));
    var body = randomBytes(1, 2 * SEGMENT_BYTES);

    fixture.call(() -> {
      var stored = fixture.putAsync("k", body, body.length(), WritePrecondition.NONE);
      return fixture
          .delay(2_500)
          .onSuccess(_ -> stalled.abort(KintsugiException.of(FailureCode.CANCELLED, "left")))
          .compose(_ -> stored);
    });

    assertThat(segmentCount("k")).isEqualTo(1);
    assertContent("k", body);
  }
}
