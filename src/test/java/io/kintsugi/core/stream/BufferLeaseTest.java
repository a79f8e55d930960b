package io.kintsugi.core.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class BufferLeaseTest {

  private final AtomicInteger returns = new AtomicInteger();
  private final BufferLease loan = new BufferLease(returns::incrementAndGet);
  private final ByteBuffer memory = ByteBuffer.allocate(8);

  @Test
  void memoryReturnsWithItsLastHolderHoweverOftenTheOthersLetGo() {
    var first = loan.share(memory);
    var second = loan.share(memory);
    loan.close();
    loan.close();
    BufferLease.giveBack(first);
    BufferLease.giveBack(first);
    BufferLease.giveBack(second.slice());
    assertThat(returns).hasValue(0);

    BufferLease.giveBack(second);
    assertThat(returns).hasValue(1);
    assertThatIllegalStateException().isThrownBy(() -> loan.share(memory));
  }

  @Test
  void theLenderMayBeTheLast() {
    BufferLease.giveBack(loan.share(memory));
    assertThat(returns).hasValue(0);

    loan.close();
    assertThat(returns).hasValue(1);
  }

  @Test
  void whatIsKeptNeverReturns() {
    var kept = loan.share(memory);
    loan.close();

    assertThat(BufferLease.keep(kept)).isTrue();
    BufferLease.giveBack(kept);
    assertThat(returns).hasValue(0);
  }
}
