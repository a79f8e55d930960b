package io.kintsugi.metadata.access;

import static io.kintsugi.metadata.access.AuditLimiter.ENTRIES_PER_DAY;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.core.SimulatedTime;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AuditLimiterTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private final Map<String, AuditEntry> summaries = new HashMap<>();
  private final AuditLimiter limiter =
      new AuditLimiter(
          time,
          entries -> {
            entries.forEach(entry -> summaries.put(entry.id(), entry));
            return Future.succeededFuture();
          });

  private boolean admits(String credential, String action, String outcome) {
    var now = time.clock().instant();
    return limiter
        .admit(
            new AuditEntry(
                action, now, "n", "ann", credential, "rest", "::1", action, "/x", outcome))
        .succeeded();
  }

  @Test
  void floodBecomesOneSummaryAndTakesNothingFromOtherCredentialsOrActions() {
    for (int i = 0; i < ENTRIES_PER_DAY + 5_000; i++) {
      assertThat(admits("a", "createShareLink", "OK")).isEqualTo(i < ENTRIES_PER_DAY);
    }
    assertThat(admits("b", "createShareLink", "OK")).isTrue();
    assertThat(admits("a", "putBucketPolicy", "RATE_LIMIT_EXCEEDED")).isTrue();
    time.advance(DelayedBatchWriter.DELAY);
    assertThat(summaries.values())
        .singleElement()
        .matches(e -> e.target().startsWith("calls=5000 "));

    time.advance(Duration.ofDays(1));
    assertThat(admits("a", "createShareLink", "OK")).isTrue();
  }

  private boolean admitsS3(String user, String key, String action, String target, String outcome) {
    var id = user + key + target;
    var now = time.clock().instant();
    return limiter
        .admit(new AuditEntry(id, now, "n", user, key, "s3", "::1", action, target, outcome))
        .succeeded();
  }

  @Test
  void furtherKeysGiveATenantNoFurtherEntries() {
    var refusal = "RATE_LIMIT_EXCEEDED";
    int limit = AuditLimiter.S3_CHANGES_PER_DAY + AuditLimiter.RESERVE_ENTRIES;
    for (int i = 0; i < limit + 500; i++) {
      assertThat(admitsS3("ann", "key" + i, "createBucket", "/b", refusal)).isEqualTo(i < limit);
    }
    assertThat(admitsS3("ann", "key", "deleteBucket", "/b", refusal)).isTrue();
    assertThat(admitsS3("bob", "key", "createBucket", "/b", refusal)).isTrue();
    time.advance(DelayedBatchWriter.DELAY);
    assertThat(summaries).hasSize(21);
  }

  @Test
  void longNamesCostMoreAndAFloodDoesNotHideAnotherBucket() {
    var flood = "/own/" + "x".repeat(1_000);
    for (int i = 0; i < ENTRIES_PER_DAY; i++) {
      assertThat(admitsS3("ann", "key", "putObjectAcl", i == 100 ? "/payroll/a" : flood, "OK"))
          .isEqualTo(i < ENTRIES_PER_DAY / 4);
    }
    time.advance(DelayedBatchWriter.DELAY);
    assertThat(summaries.values()).hasSize(2).anyMatch(e -> e.target().endsWith("/payroll/a"));
  }

  @Test
  void deniedCallsShareOneLimitButEachActionStaysVisible() {
    for (int i = 0; i < ENTRIES_PER_DAY; i++) {
      admits("a", "action" + i, "FORBIDDEN");
    }
    assertThat(admits("a", "createUser", "FORBIDDEN")).isFalse();
    assertThat(admits("a", "deleteBucket", "FORBIDDEN")).isFalse();
    assertThat(admits("a", "deleteBucket", "RATE_LIMIT_EXCEEDED")).isTrue();
    time.advance(DelayedBatchWriter.DELAY);
    assertThat(summaries.values())
        .extracting(AuditEntry::action)
        .containsExactlyInAnyOrder("createUser", "deleteBucket");
  }

  @Test
  void harmlessCallsDoNotHideAGrant() {
    for (int i = 0; i <= ENTRIES_PER_DAY; i++) {
      assertThat(admitsS3("ann", "key", "putObjectAcl", "/b/a access=private", "OK"))
          .isEqualTo(i < ENTRIES_PER_DAY);
    }
    assertThat(admitsS3("ann", "key", "putObjectAcl", "/b/secret access=public", "OK")).isTrue();
  }
}
