package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.VertxMessageBus;
import io.vertx.core.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.s3.S3Client;

/// Tests what the S3 gateway reports to the access verticle.
class S3AuditTest {
  private final S3GatewayFixture gateway = new S3GatewayFixture();
  private final S3Client s3 = gateway.client();
  private final VertxMessageBus bus = new VertxMessageBus(gateway.vertx);

  @AfterEach
  void stop() {
    s3.close();
    gateway.close();
  }

  @Test
  void changeBeyondTheLimitDoesNotHappen() {
    s3.createBucket(b -> b.bucket("kept"));
    bus.handle(
        AccessContract.ADMIT_AUDIT_ENTRY,
        _ -> Future.failedFuture(KintsugiException.of(FailureCode.RATE_LIMIT_EXCEEDED, "used up")));

    assertThatThrownBy(() -> s3.deleteBucket(b -> b.bucket("kept")))
        .hasMessageContaining("used up");

    assertThat(s3.listBuckets().buckets()).hasSize(1);
    assertThat(gateway.auditEntries).hasSize(1);
  }

  @Test
  void useIsReportedOnlyWithTheRightSecretAndNotPerRequest() {
    var reports = new AtomicInteger();
    bus.subscribe(AccessContract.CREDENTIAL_USED, _ -> reports.incrementAndGet());
    gateway.reloadSecret("another-secret");
    assertThatThrownBy(s3::listBuckets).hasMessageContaining("403");
    assertThat(reports).hasValue(0);

    gateway.reloadSecret(S3GatewayFixture.SECRET_KEY);
    for (int i = 0; i < 20; i++) {
      s3.listBuckets();
    }

    await().untilAsserted(() -> assertThat(reports).hasValueBetween(1, 4));
  }
}
