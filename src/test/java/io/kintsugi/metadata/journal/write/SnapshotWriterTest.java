package io.kintsugi.metadata.journal.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotCreated;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.lang.management.ManagementFactory;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class SnapshotWriterTest {
  private static final int PAGES = Boolean.getBoolean("kintsugi.long") ? 100 : 40;
  private static final int PAGE_BYTES = 1 << 20;

  private final Vertx vertx = Vertx.vertx();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private static long liveHeapBytes() {
    var memory = ManagementFactory.getMemoryMXBean();
    memory.gc();
    return memory.getHeapMemoryUsage().getUsed();
  }

  @Test
  void writtenPagesDoNotStayOnTheHeap() {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    var heapBytes = new ArrayList<Long>();
    env.bus()
        .handle(
            CatalogJournalContract.CREATE_SNAPSHOT,
            _ -> Future.succeededFuture(new SnapshotCreated(1, 1)));
    env.bus()
        .handle(
            CatalogJournalContract.READ_SNAPSHOT,
            request -> {
              long number = request.after() + 1;
              if (number == 2 || number == PAGES) {
                heapBytes.add(liveHeapBytes());
              }
              var row = new SnapshotRow("object", "{\"key\":\"" + "k".repeat(PAGE_BYTES) + "\"}");
              return Future.succeededFuture(
                  new SnapshotPage(List.of(row), number == PAGES ? null : number));
            });
    env.bus().registered().await();

    var key = ClusterKey.generate(new SecureRandom());
    var name = JournalFileName.parse("0000000000000001-0000000000000001.snapshot").orElseThrow();
    new SnapshotWriter(env, key, "c".repeat(32), name, List.of()).run().await();

    assertThat(heapBytes.getLast() - heapBytes.getFirst()).isLessThan(PAGES / 2L * PAGE_BYTES);
  }
}
