package io.kintsugi.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class LoanTest {

  private final AtomicInteger returns = new AtomicInteger();
  private final Loan loan = new Loan(returns::incrementAndGet);
  private final ByteBuffer memory = ByteBuffer.allocate(8);

  @Test
  void memoryReturnsWithItsLastHolderHoweverOftenTheOthersLetGo() {
    var first = loan.share(memory);
    var second = loan.share(memory);
    loan.close();
    loan.close();
    Loan.giveBack(first);
    Loan.giveBack(first);
    Loan.giveBack(second.slice());
    assertThat(returns).hasValue(0);

    Loan.giveBack(second);
    assertThat(returns).hasValue(1);
    assertThatIllegalStateException().isThrownBy(() -> loan.share(memory));
  }

  @Test
  void theLenderMayBeTheLast() {
    Loan.giveBack(loan.share(memory));
    assertThat(returns).hasValue(0);

    loan.close();
    assertThat(returns).hasValue(1);
  }

  @Test
  void whatIsKeptNeverReturns() {
    var kept = loan.share(memory);
    loan.close();

    assertThat(Loan.keep(kept)).isTrue();
    Loan.giveBack(kept);
    assertThat(returns).hasValue(0);
  }
}
