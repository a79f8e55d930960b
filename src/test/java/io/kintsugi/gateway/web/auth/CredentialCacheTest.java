package io.kintsugi.gateway.web.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests that gateways reuse lookups, but never for as long as the two-second revocation bound.
class CredentialCacheTest {
  private final List<Promise<String>> lookups = new ArrayList<>();
  private long nanos;
  private final CredentialCache<String> cache =
      new CredentialCache<>(
          () -> nanos,
          _ -> {
            lookups.add(Promise.promise());
            return lookups.getLast().future();
          });

  @Test
  void concurrentAndLaterRequestsShareOneLookup() {
    var first = cache.get("key");
    var second = cache.get("key");
    lookups.getFirst().complete("valid");

    assertThat(List.of(first.result(), second.result(), cache.get("key").result()))
        .containsOnly("valid");
    assertThat(lookups).hasSize(1);
  }

  @Test
  void credentialInUseIsReloadedWithoutDelayingRequests() {
    cache.get("key");
    lookups.getFirst().complete("old");
    nanos += CredentialCache.REFRESH_AGE.toNanos();

    assertThat(cache.get("key").result()).isEqualTo("old");
    lookups.get(1).complete("new");
    assertThat(cache.get("key").result()).isEqualTo("new");
  }

  @Test
  void resultIsNotUsedTwoSecondsAfterItsLookupStarted() {
    cache.get("key");
    nanos += Duration.ofMillis(1_400).toNanos();
    lookups.getFirst().complete("valid");
    nanos += Duration.ofMillis(599).toNanos();

    var request = cache.get("key");
    lookups.get(1).fail(KintsugiException.of(FailureCode.UNAVAILABLE, "database is down"));
    assertThat(request.failed()).isTrue();
  }

  @Test
  void reloadThatFindsARevocationEvictsTheCredential() {
    cache.get("key");
    lookups.getFirst().complete("valid");
    nanos += CredentialCache.REFRESH_AGE.toNanos();
    cache.get("key");
    lookups.get(1).fail(KintsugiException.of(FailureCode.AUTH_ERROR, "revoked"));

    assertThat(cache.get("key").isComplete()).isFalse();
  }

  @Test
  void pendingGuessesDoNotBlockACredentialThatIsNotCached() {
    for (int i = 0; i < 5_000; i++) {
      cache.get("guess-" + i);
    }

    var request = cache.get("key");
    lookups.getLast().complete("valid");
    assertThat(request.result()).isEqualTo("valid");
  }

  @Test
  void lookupThatStartedBeforeAChangeIsNotCached() {
    cache.get("key");
    cache.clear();
    lookups.getFirst().complete("stale");

    assertThat(cache.get("key").isComplete()).isFalse();
  }
}
