package io.kintsugi.storage.origin.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Tests reuse and limits of the verification buffer pool.
class VerifyBufferPoolTest {
  private final VerifyBufferPool pool = new VerifyBufferPool();

  @Test
  void releasedBufferIsReused() {
    var buffer = pool.acquire(100);
    assertThat(buffer).hasSize(VerifyBufferPool.BUFFER_BYTES);
    assertThat(pool.acquire(100)).isNotSameAs(buffer);
    pool.release(buffer);
    assertThat(pool.acquire(VerifyBufferPool.BUFFER_BYTES)).isSameAs(buffer);
  }

  @Test
  void oversizedBufferIsNotPooled() {
    var oversized = pool.acquire(VerifyBufferPool.BUFFER_BYTES + 1);
    assertThat(oversized).hasSize(VerifyBufferPool.BUFFER_BYTES + 1);
    pool.release(oversized);
    assertThat(pool.acquire(1)).hasSize(VerifyBufferPool.BUFFER_BYTES);
  }

  @Test
  void poolSizeIsBounded() {
    Set<byte[]> taken = Collections.newSetFromMap(new IdentityHashMap<>());
    for (int i = 0; i < 20; i++) {
      taken.add(pool.acquire(1));
    }
    taken.forEach(pool::release);
    int reused = 0;
    for (int i = 0; i < 20; i++) {
      reused += taken.contains(pool.acquire(1)) ? 1 : 0;
    }
    assertThat(reused).isEqualTo(8);
  }
}
