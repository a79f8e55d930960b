package io.kintsugi.core.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class BufferLeaseTest {

  private final AtomicInteger returns = new AtomicInteger();
  private final BufferLease lease = new BufferLease(returns::incrementAndGet);
  private final ByteBuffer memory = ByteBuffer.allocate(8);

  @Test
  void returnsMemoryAfterLastReleaseAndIgnoresDuplicates() {
    var first = lease.share(memory);
    var second = lease.share(memory);
    lease.close();
    lease.close();
    BufferLease.release(first);
    BufferLease.release(first);
    BufferLease.release(second.slice());
    assertThat(returns).hasValue(0);

    BufferLease.release(second);
    assertThat(returns).hasValue(1);
    assertThatIllegalStateException().isThrownBy(() -> lease.share(memory));
  }

  @Test
  void returnsMemoryWhenOwnerClosesLast() {
    BufferLease.release(lease.share(memory));
    assertThat(returns).hasValue(0);

    lease.close();
    assertThat(returns).hasValue(1);
  }

  @Test
  void neverReturnsDetachedMemory() {
    var detached = lease.share(memory);
    lease.close();

    assertThat(BufferLease.detach(detached)).isTrue();
    BufferLease.release(detached);
    assertThat(returns).hasValue(0);
  }
}
