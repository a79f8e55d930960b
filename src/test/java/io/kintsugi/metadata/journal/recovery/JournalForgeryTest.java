package io.kintsugi.metadata.journal.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalBytes;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.heal.HealFixture;
import io.kintsugi.metadata.journal.JournalBodyCodec;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader.ReadMode;
import io.kintsugi.metadata.journal.recovery.ShardNameLister.StoredShard;
import io.kintsugi.testing.InMemoryDisk;
import io.kintsugi.testing.InMemoryOrigins;
import io.kintsugi.testing.StoredSegment;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// An origin that cannot sign anything replays, swaps and pads what the cluster has signed.
class JournalForgeryTest {
  private static final String CLUSTER = "c".repeat(32);
  private static final KeyRing KEYS = KeyRing.of(StoredSegment.KEY);
  private static final JournalFileName CHANGES = new JournalFileName(7, 1, false);
  private static final JournalFileName SNAPSHOT = new JournalFileName(7, 2, true);

  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private static byte[] record(JournalRecord.Kind kind, long firstSeq, long lastSeq) {
    var body = JournalBodyCodec.encodeRows(CLUSTER, List.of());
    return new JournalRecord(kind, 7, firstSeq, lastSeq, 0, body).encode(StoredSegment.KEY);
  }

  private void serve(Function<ReadJournal, byte[]> content) {
    client.runOnContext(() -> {
      var bus = client.env().bus();
      bus.handle(
          OriginJournalContract.READ_JOURNAL.at("evil"),
          request ->
              Future.succeededFuture(new JournalBytes(InlineBytes.of(content.apply(request)))));
      return bus.registered();
    });
  }

  @Test
  void rejectsAuthenticRecordInPlaceOfAnother() {
    var piece = record(JournalRecord.Kind.SNAPSHOT_PIECE, 5, 0);
    serve(_ -> piece);
    var reader = new JournalRecordReader(client.env(), KEYS, IoClass.CLIENT);
    var own = new RecordSpan("evil", SNAPSHOT.fileName(), 0, 0, piece.length, 5, 0);
    client.runOnContext(() -> reader.readRows(own, Future::succeededFuture).mapEmpty());
    for (var other :
        List.of(
            new RecordSpan("evil", SNAPSHOT.fileName(), 0, 0, piece.length, 5, 1),
            new RecordSpan("evil", SNAPSHOT.fileName(), 0, 0, piece.length, 9, 0),
            new RecordSpan("evil", CHANGES.fileName(), 0, 0, piece.length, 5, 5))) {
      assertThatThrownBy(() ->
              client.runOnContext(() -> reader.readRows(other, Future::succeededFuture).mapEmpty()))
          .hasMessageContaining("no longer valid: evil");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"zeros", "repeated record", "damaged records"})
  void stopsScanningEndlessFile(String content) {
    var record = record(JournalRecord.Kind.CHANGES, 1, 1);
    if (content.equals("damaged records")) {
      record[JournalRecord.HEADER_BYTES] ^= 1;
    }
    var readBytes = new AtomicLong();
    serve(request -> {
      if (readBytes.addAndGet(request.lengthBytes()) > 200_000_000) {
        throw new IllegalStateException("The scan does not end");
      }
      var bytes = new byte[request.lengthBytes()];
      for (int i = 0; i < 100 && !content.equals("zeros"); i++) {
        System.arraycopy(record, 0, bytes, i * record.length, record.length);
      }
      return bytes;
    });
    var file = new JournalFile(CHANGES.fileName(), 1L << 60, null);
    var index =
        client.runOnContext(() ->
            new JournalFileScanner(
                    client.env(),
                    KEYS,
                    "evil",
                    true,
                    CLUSTER,
                    ReadMode.REBUILD,
                    new KeyedSerialExecutor())
                .scan(file));
    assertThat(index.rejection()).startsWith("evil");
    assertThat(index.changes()).hasSize(content.equals("repeated record") ? 1 : 0);
  }

  @ParameterizedTest
  @CsvSource({"SCRUB, false", "READ_BACK, false", "REBUILD, true"})
  void onlyUrgentReadsUseSeveralComputeThreads(ReadMode mode, boolean overtakes) {
    var record = record(JournalRecord.Kind.CHANGES, 1, 1);
    serve(_ -> record);
    var file = new JournalFile(CHANGES.fileName(), record.length, null);
    var turns = new KeyedSerialExecutor();
    var scanner = new JournalFileScanner(client.env(), KEYS, "evil", false, CLUSTER, mode, turns);
    boolean overtook =
        client.runOnContext(() -> {
          // The result of a turn completes only after the next turn has begun.
          var otherOrigin = vertx.timer(overtakes ? 10_000 : 300);
          var _ = turns.submit(() -> otherOrigin);
          return scanner.scan(file).map(_ -> !otherOrigin.isComplete());
        });
    assertThat(overtook).isEqualTo(overtakes);
  }

  @Test
  void doesNotImportFooterThatReplacedTheVerifiedOne() {
    var unjournaled = HealFixture.segment(new ErasureLayout(1, 0), 100, 1);
    var deleted = HealFixture.segment(new ErasureLayout(1, 0), 100, 2);
    var origins = new InMemoryOrigins(1);
    origins.store(unjournaled);
    client.runOnContext(() -> {
      origins.register(client.env());
      return client.env().bus().registered();
    });
    var shard =
        new StoredShard(
            "disk-a",
            InMemoryDisk.INCARNATION,
            StoragePaths.parse(unjournaled.name(0)).orElseThrow(),
            unjournaled.segment().shardBytes(),
            null);
    var reader = new RecoveryFooterReader(client.env(), KEYS);
    assertThat(client.runOnContext(() -> reader.read(shard))).isPresent();

    origins.readDelay =
        (_, _, _, _) -> {
          origins.disk("disk-a").files.put(unjournaled.name(0), deleted.files().getFirst());
          return Future.succeededFuture();
        };
    assertThat(client.runOnContext(() -> reader.read(shard))).isEmpty();
  }
}
