package io.kintsugi.storage.object;

import static io.kintsugi.storage.object.ObjectFixture.randomBytes;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.core.stream.BusStreamSource;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Runs many more downloads than the memory budget could hold at once. All of them stall, and then
/// read on through a window that is smaller than a block.
@Tag("slow")
class SlowDownloadTest extends ObjectTestBase {
  private static final int CLIENTS = 12;
  private static final long BUDGET_BYTES = 6_000_000;
  private static final int WINDOW_BYTES = 50_001;

  private final Buffer body = randomBytes(1, 3 * STRIPE + 1234);

  private record Client(ByteStreamSource source, ByteRange.Slice range) {}

  private List<Client> openStalled() {
    var clients = new ArrayList<Client>();
    for (int i = 0; i < CLIENTS; i++) {
      var range = i % 2 == 0 ? ByteRange.ALL : new ByteRange(i * 77_777L, 2_000_000L, null);
      clients.add(fixture.call(() -> open(range, "viewer")));
    }
    return clients;
  }

  private Future<Client> open(ByteRange range, String caller) {
    var source = fixture.env().streams().listen(WINDOW_BYTES);
    source.pause();
    var request =
        new GetObject(ObjectFixture.BUCKET, "k", null, range, source.ticket(), null, caller);
    return fixture
        .env()
        .bus()
        .request(ObjectContract.GET_OBJECT, request)
        .map(new Client(source, range.resolve(body.length())));
  }

  private static Future<Buffer> readToEnd(Client client) {
    var bytes = Buffer.buffer();
    Promise<Buffer> ended = Promise.promise();
    client.source().exceptionHandler(ended::tryFail);
    client.source().endHandler(_ -> ended.tryComplete(bytes));
    client.source().handler(bytes::appendBuffer);
    client.source().resume();
    return ended.future();
  }

  private void assertAllComplete(List<Client> clients) {
    List<Buffer> received =
        fixture
            .call(() -> Future.all(clients.stream().map(SlowDownloadTest::readToEnd).toList()))
            .list();
    for (int i = 0; i < clients.size(); i++) {
      var range = clients.get(i).range();
      var expected = body.slice((int) range.offset(), (int) (range.offset() + range.lengthBytes()));
      assertThat(received.get(i).equals(expected)).as("bytes of client " + i).isTrue();
      var source = (BusStreamSource) clients.get(i).source();
      assertThat(source.peakBufferedBytes()).isLessThanOrEqualTo(WINDOW_BYTES);
    }
  }

  @Test
  void stalledDownloadsGiveUpTheirMemoryAndShardStreams() throws Exception {
    redeploy(CONFIG, BUDGET_BYTES);
    fixture.put("k", body);

    var clients = openStalled();

    assertContent("k", body);
    fixture.put("other", body);
    fixture.awaitUntil(
        () -> fixture.origins.stream().mapToInt(origin -> origin.openReads.get()).sum() <= 3);
    assertAllComplete(clients);
  }

  @Test
  void callerWithOneRequestOvertakesCallerWithMany() throws Exception {
    redeploy(CONFIG, 1_000_000);
    fixture.put("k", body.slice(0, STRIPE));
    fixture.origins.forEach(origin -> origin.chunkDelayMillis = 10);
    var order = new ArrayList<String>();

    fixture.call(() -> {
      var opened = new ArrayList<Future<?>>();
      for (int i = 0; i <= CLIENTS; i++) {
        var caller = i < CLIENTS ? "many" : "one";
        opened.add(open(ByteRange.ALL, caller).onSuccess(_ -> order.add(caller)));
      }
      return Future.all(opened);
    });

    assertThat(order.indexOf("one")).isLessThan(CLIENTS / 2);
  }

  @Test
  void interruptedDownloadsOutliveAnOverwrite() throws Exception {
    redeploy(CONFIG, BUDGET_BYTES);
    fixture.put("k", body);
    var clients = openStalled();

    fixture.put("k", randomBytes(2, 1000));

    assertAllComplete(clients);
  }

  @Test
  void encryptedDownloadsResumeInTheMiddleOfAChunk() throws Exception {
    redeploy(CONFIG, BUDGET_BYTES);
    fixture.call(() -> fixture.putEncrypted("k", body, body.length()));

    assertAllComplete(openStalled());
  }

  @Test
  void dataThatIsReadAgainIsVerifiedAgain() throws Exception {
    redeploy(CONFIG, BUDGET_BYTES);
    fixture.put("k", body);
    var clients = openStalled();
    var segment = fixture.segment("k", 0);

    fixture.flipBit(segment, 0, 200_000);
    fixture.origin(segment.locations().get(1).originId()).fault = ObjectFakeOrigin.Fault.GONE;

    assertAllComplete(clients);
    fixture.awaitUntil(() -> !fixture.catalog.reports.isEmpty());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void downloadsPageSegmentListsThatDoNotFit(boolean encrypted) throws Exception {
    redeploy(new DataPathConfig(50_000, 1_500, 30_000, 1_000, 200, -1, 2_000), BUDGET_BYTES);
    if (encrypted) {
      fixture.call(() -> fixture.putEncrypted("k", body, body.length()));
    } else {
      fixture.put("k", body);
    }

    assertAllComplete(openStalled());
  }
}
