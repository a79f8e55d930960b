package io.kintsugi.storage.origin.sync;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.driver.StorageDriver;
import java.lang.reflect.Proxy;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ChunkIndexStoreTest {
  @Test
  void doesNotReadHugeIndexOfFileThatOriginClaimsIsHuge() throws Exception {
    var driver =
        (StorageDriver)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {StorageDriver.class},
                (_, method, _) -> {
                  assertThat(method.getName()).isEqualTo("sizeOf");
                  return 1L << 30;
                });
    var fingerprint = new FileFingerprint(1L << 50, Instant.EPOCH, null);
    assertThat(ChunkIndexStore.find(driver, "x", fingerprint).record()).isNull();
  }
}
