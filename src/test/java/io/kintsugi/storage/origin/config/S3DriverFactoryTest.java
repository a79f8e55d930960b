package io.kintsugi.storage.origin.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.driver.StorageDriver;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/// Tests the capacity setting of S3 origins (B1, C2).
@ExtendWith(VertxExtension.class)
class S3DriverFactoryTest {
  private static OriginDefinition bucket(long capacityBytes) {
    var settings = Map.of("bucket", "b", "endpoint", "http://127.0.0.1:9");
    return OriginDefinition.of("s3-1", OriginKind.S3, settings).toBuilder()
        .reserveBytes(0L)
        .capacityBytes(capacityBytes)
        .build();
  }

  @Test
  void capacityIsReportedAsSpace(Vertx vertx) throws Exception {
    var credentials = new OriginCredentials(Map.of("access_key", "a", "secret_key", "s"));
    try (var driver = S3DriverFactory.provider(vertx).open(bucket(1000), credentials)) {
      assertThat(driver.space().totalBytes()).isEqualTo(1000);
      assertThat(driver.space().freeBytes()).isEqualTo(1000);
    }
    try (var driver = S3DriverFactory.provider(vertx).open(bucket(0), credentials)) {
      assertThat(driver.space()).isEqualTo(StorageDriver.Space.UNKNOWN);
    }
  }

  @Test
  void capacityChangeRequiresReopen() {
    assertThat(OriginDefinitionMerger.requiresReopen(bucket(1000), bucket(2000))).isTrue();
    assertThat(OriginDefinitionMerger.requiresReopen(bucket(1000), bucket(1000))).isFalse();
  }
}
