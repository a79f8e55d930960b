package io.kintsugi.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.driver.StorageDriver;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class OffHeapPoolTest {

  @Test
  @Timeout(60)
  void limitsLeasesAndReclaimsLeakedPermits() throws Exception {
    var leases = new ArrayList<StorageDriver.BorrowedBuffer>();
    while (leases.size() < OffHeapPool.HUGE_PAGES.maxLeases()) {
      leases.add(awaitLease());
    }
    assertThat(OffHeapPool.HUGE_PAGES.tryLease()).isNull();

    var leaked = leases.removeLast().bytes();
    leases.add(awaitLease());

    assertThat(leases.getLast().bytes()).isNotSameAs(leaked);
    assertThat(OffHeapPool.HUGE_PAGES.tryLease()).isNull();
    leases.forEach(page -> page.release().run());
  }

  private static StorageDriver.BorrowedBuffer awaitLease() throws InterruptedException {
    var page = OffHeapPool.HUGE_PAGES.tryLease();
    while (page == null) {
      System.gc();
      Thread.sleep(10);
      page = OffHeapPool.HUGE_PAGES.tryLease();
    }
    return page;
  }
}
