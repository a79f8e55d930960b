package io.kintsugi.driver;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class PagePoolTest {

  @Test
  @Timeout(60)
  void soManyAreLentAndWhatIsForgottenMakesRoom() throws Exception {
    var lent = new ArrayList<Driver.Lent>();
    while (lent.size() < PagePool.LENT_MAX) {
      lent.add(awaited());
    }
    assertThat(PagePool.lend()).isNull();

    var forgotten = lent.removeLast().bytes();
    lent.add(awaited());

    assertThat(lent.getLast().bytes()).isNotSameAs(forgotten);
    assertThat(PagePool.lend()).isNull();
    lent.forEach(page -> page.giveBack().run());
  }

  private static Driver.Lent awaited() throws InterruptedException {
    var page = PagePool.lend();
    while (page == null) {
      System.gc();
      Thread.sleep(10);
      page = PagePool.lend();
    }
    return page;
  }
}
