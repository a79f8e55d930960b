package io.kintsugi.storage.driver.local;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.core.stream.IdleBuffers;
import io.kintsugi.core.stream.OffHeapPool;
import io.kintsugi.storage.driver.support.OpenFileRegistry;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class OffHeapPoolTest {

  @Test
  void unusedBuffersCanBeDropped() {
    OffHeapPool.BLOCKS.release(OffHeapPool.BLOCKS.acquire());
    IdleBuffers.dropAll();
    assertThat(OffHeapPool.BLOCKS.idleCount()).isZero();
  }

  @Test
  @Timeout(60)
  void limitsLeasesAndReclaimsLeakedPermits() throws Exception {
    var leases = new ArrayList<BorrowedBuffer>();
    while (leases.size() < HugePages.POOL.maxLeases()) {
      leases.add(awaitLease());
    }
    assertThat(HugePages.POOL.tryLease()).isNull();

    var leaked = leases.removeLast().bytes();
    leases.add(awaitLease());

    assertThat(leases.getLast().bytes()).isNotSameAs(leaked);
    assertThat(HugePages.POOL.tryLease()).isNull();
    leases.forEach(page -> page.release().run());
  }

  @Test
  @Timeout(60)
  void directReadTakesNoHugePageBeyondTheLimit(@TempDir Path directory) throws Exception {
    var content = new byte[1_000_000];
    new Random(1).nextBytes(content);
    var file = Files.write(directory.resolve("file"), content);
    var leases = new ArrayList<BorrowedBuffer>();
    while (leases.size() < HugePages.POOL.maxLeases()) {
      leases.add(awaitLease());
    }
    int idle = HugePages.POOL.idleCount();
    var target = ByteBuffer.allocate(content.length);
    try (var reader = requireNonNull(DirectIoReader.open("file", file, new OpenFileRegistry()))) {
      assertThat(reader.read(target, 7)).isEqualTo(content.length - 7);
      assertThat(target.flip()).isEqualTo(ByteBuffer.wrap(content).position(7));
      assertThat(HugePages.POOL.idleCount()).isEqualTo(idle);
    } finally {
      leases.forEach(page -> page.release().run());
    }
  }

  private static BorrowedBuffer awaitLease() throws InterruptedException {
    var page = HugePages.POOL.tryLease();
    while (page == null) {
      System.gc();
      Thread.sleep(10);
      page = HugePages.POOL.tryLease();
    }
    return page;
  }
}
