package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.VertxMessageBus;
import io.vertx.core.Future;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;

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

  @Test
  void onlyWritesThatGrantOrBypassAreRecorded() {
    s3.createBucket(b -> b.bucket("b-1"));
    for (var acl : List.of("private", "bucket-owner-full-control", "public-read")) {
      s3.putObject(b -> b.bucket("b-1").key("a").acl(acl), RequestBody.empty());
    }
    s3.copyObject(b ->
        b.sourceBucket("b-1")
            .sourceKey("a")
            .destinationBucket("b-1")
            .destinationKey("a")
            .metadataDirective("REPLACE")
            .acl("public-read"));
    var logDelivery = "uri=\"http://acs.amazonaws.com/groups/s3/LogDelivery\"";
    s3.createMultipartUpload(b -> b.bucket("b-1").key("a b").grantRead(logDelivery));
    s3.deleteObject(b -> b.bucket("b-1").key("plain"));
    s3.deleteObject(
        b -> b.bucket("b-1").key("a").versionId("null").bypassGovernanceRetention(true));
    var key = ObjectIdentifier.builder().key("c d").build();
    s3.deleteObjects(
        b -> b.bucket("b-1").delete(d -> d.objects(key)).bypassGovernanceRetention(true));

    awaitEntries(
        "createBucket /b-1 access=private",
        "putObject /b-1/a access=public",
        "copyObject /b-1/a access=public",
        "createUpload /b-1/a%20b access=shared",
        "deleteObject /b-1/a bypass_governance=true version_id=null",
        "deleteObjects /b-1 bypass_governance=true deleted=1 keys=c%20d");
  }

  @Test
  void entrySaysWhatWasSet() {
    s3.createBucket(b -> b.bucket("b-1"));
    s3.putBucketAcl(b -> b.bucket("b-1").acl("public-read"));
    s3.putBucketPolicy(b -> b.bucket("b-1").policy("{\"Statement\": []}"));
    s3.putBucketVersioning(b -> b.bucket("b-1").versioningConfiguration(v -> v.status("Enabled")));

    awaitEntries(
        "createBucket /b-1 access=private",
        "putBucketAcl /b-1 access=public",
        "putBucketPolicy /b-1 public=false",
        "putBucketVersioning /b-1 status=Enabled");
  }

  @Test
  void publicUploadSucceedsBeyondTheLimit() {
    s3.createBucket(b -> b.bucket("b-1"));
    bus.handle(
        AccessContract.ADMIT_AUDIT_ENTRY,
        _ -> Future.failedFuture(KintsugiException.of(FailureCode.RATE_LIMIT_EXCEEDED, "used up")));

    s3.putObject(b -> b.bucket("b-1").key("a").acl("public-read"), RequestBody.empty());

    awaitEntries("createBucket /b-1 access=private");
  }

  private void awaitEntries(String... expected) {
    await()
        .untilAsserted(() ->
            assertThat(gateway.auditEntries.values())
                .extracting(e -> e.action() + " " + e.target().replaceAll(" (acl|sha256)=.*", ""))
                .containsExactlyInAnyOrder(expected));
  }
}
