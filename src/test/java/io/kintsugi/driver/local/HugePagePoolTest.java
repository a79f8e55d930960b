package io.kintsugi.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.driver.StorageDriver;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class HugePagePoolTest {

  @Test
  @Timeout(60)
  void soManyAreLentAndWhatIsForgottenMakesRoom() throws Exception {
    var lent = new ArrayList<StorageDriver.Lent>();
    while (lent.size() < HugePagePool.LENT_MAX) {
      lent.add(awaited());
    }
    assertThat(HugePagePool.lend()).isNull();

    var forgotten = lent.removeLast().bytes();
    lent.add(awaited());

    assertThat(lent.getLast().bytes()).isNotSameAs(forgotten);
    assertThat(HugePagePool.lend()).isNull();
    lent.forEach(page -> page.giveBack().run());
  }

  private static StorageDriver.Lent awaited() throws InterruptedException {
    var page = HugePagePool.lend();
    while (page == null) {
      System.gc();
      Thread.sleep(10);
      page = HugePagePool.lend();
    }
    return page;
  }
}
