package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.UploadBacklog;
import io.kintsugi.contract.model.bucket.RemoteWriteMode;
import io.kintsugi.contract.model.bucket.RemoteWritePolicy;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.RestripeSegment;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests reads and writes in a pool with a remote origin.
class RemoteShardsTest extends ObjectTestBase {
  private final Buffer body = ObjectFixture.randomBytes(7, 2 * STRIPE);

  /// Leaves exactly one origin per shard.
  private ObjectFakeOrigin usePool(int k, int m, long backlogBytes) {
    fixture.catalog.objects.layout = new ErasureLayout(k, m);
    fixture.origins.stream().skip(k + m).forEach(origin -> origin.selectable = false);
    fixture.call(() -> {
      var bus = fixture.env().bus();
      bus.handle(
          CatalogHealContract.GET_UPLOAD_BACKLOG,
          _ -> Future.succeededFuture(new UploadBacklog(0, backlogBytes)));
      return bus.registered();
    });
    var cloud = fixture.origins.getFirst();
    cloud.kind = OriginKind.S3;
    return cloud;
  }

  private List<String> deferredOrigins(String key) {
    return fixture.segment(key, 0).locations().stream()
        .filter(ShardLocation::deferred)
        .map(ShardLocation::originId)
        .toList();
  }

  private ObjectFakeOrigin originOf(int shard) {
    return fixture.origin(fixture.segment("k", 0).locations().get(shard).originId());
  }

  @ParameterizedTest
  @ValueSource(ints = {1_000, 150_000, 2 * STRIPE})
  void deferredShardIsNeitherSentNorReportedAsDamage(int sizeBytes) {
    var cloud = usePool(1, 2, 0);
    var content = ObjectFixture.randomBytes(1, sizeBytes);

    fixture.put("k", content);

    assertThat(deferredOrigins("k")).containsExactly(cloud.id);
    assertThat(cloud.files).isEmpty();
    assertContent("k", content);
    assertNoDamage();
    assertThat(fixture.healEvents).isEmpty();
  }

  @Test
  void fullBacklogMakesWritesWaitButNotFail() {
    var cloud = usePool(2, 2, RemoteWritePolicy.DEFAULT.maxBacklogBytes());
    fixture.put("k", body);
    assertThat(fixture.segment("k", 0).locations()).allMatch(ShardLocation::durable);

    cloud.fault = Fault.WRITE_REFUSED;
    fixture.put("other", body);
    assertContent("other", body);
  }

  @Test
  void writeDoesNotLeaveAnAwaitedShardBehindAsAStraggler() {
    var cloud = usePool(2, 2, 0);
    fixture.catalog.objects.remoteWrites = new RemoteWritePolicy(RemoteWriteMode.WAIT, 0);
    cloud.fault = Fault.FLUSH_HANGS;

    boolean acknowledged =
        fixture.call(() -> {
          var put = fixture.putAsync("k", body, body.length(), WritePrecondition.NONE);
          return fixture.delay(2 * CONFIG.stragglerMillis()).map(_ -> put.isComplete());
        });

    assertThat(acknowledged).isFalse();
  }

  @Test
  void deferredShardDoesNotCountTowardsTheQuorum() {
    usePool(1, 2, 0);
    fixture.origins.get(1).fault = Fault.WRITE_REFUSED;

    assertThat(failingPut(2 * STRIPE).text()).contains("quorum");
  }

  @Test
  void diskThatFillsUpDoesNotFailAWriteWithADeferredShard() {
    usePool(2, 2, 0);
    fixture.origins.get(1).fault = Fault.FULL;

    fixture.put("k", body);

    assertThat(fixture.segment("k", 0).layout()).isEqualTo(new ErasureLayout(1, 2));
    assertContent("k", body);
  }

  @Test
  void restripeDoesNotDownloadWhatItUploaded() throws Exception {
    fixture.put("k", body);
    var old = fixture.segment("k", 0);
    var cloud = usePool(2, 1, 0);
    cloud.failsVerification = true;
    redeploy(CONFIG);

    fixture.catalog.grantClaim(7, old);
    var request = new RestripeSegment(ObjectFixture.BUCKET, "k", old.writeId(), old, 7, 1, null);
    fixture.call(() -> fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, request));

    assertThat(fixture.segment("k", 0).locations()).hasSize(3).allMatch(ShardLocation::durable);
    assertContent("k", body);
  }

  @Test
  void dataShardOnARemoteOriginIsDecodedInsteadOfRead() throws Exception {
    fixture.put("k", body);
    originOf(0).kind = OriginKind.S3;
    redeploy(CONFIG);

    assertContent("k", body);
    assertThat(fixture.get("k", 5L, 9L, null).bytes()).isEqualTo(body.getBuffer(5, 10));
    assertThat(originOf(0).reads).hasValue(0);
  }

  @Test
  void remoteShardReplacesALocalOneOnlyIfThatFailsOrStaysSilent() throws Exception {
    fixture.catalog.objects.layout = new ErasureLayout(3, 1);
    fixture.put("k", body);
    var cloud = originOf(3);
    cloud.kind = OriginKind.S3;
    redeploy(CONFIG);
    for (int i = 0; i < 12; i++) {
      assertContent("k", body);
    }
    assertThat(cloud.reads).hasValue(0);

    originOf(1).fault = Fault.READ_HANGS;
    long startNanos = System.nanoTime();
    assertContent("k", body);
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos))
        .as("The late read was not hedged")
        .isGreaterThanOrEqualTo(Duration.ofMillis(4 * CONFIG.slowReadMillis()));

    originOf(1).fault = Fault.UNREACHABLE;
    assertContent("k", body);
  }
}
