package io.kintsugi.metadata.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.access.AccessContract.BrowserSessionRef;
import io.kintsugi.contract.access.AccessContract.OpenBrowserSession;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.Test;

class BrowserSessionCodecTest {
  private static final String TOKEN = "ab".repeat(32);
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");
  private static final Instant END = START.plus(BrowserSessionCodec.LIFETIME);

  private final KeyRing keys = newKeys();
  private final String secret =
      codec(keys, START).issue(new OpenBrowserSession("id", TOKEN), 0).secret();

  private static KeyRing newKeys() {
    return KeyRing.of(ClusterKey.generate(new SecureRandom()));
  }

  private static BrowserSessionCodec codec(KeyRing keys, Instant now) {
    return new BrowserSessionCodec(keys, InstantSource.fixed(now));
  }

  private static void assertRejected(BrowserSessionCodec codec, String secret) {
    assertThatThrownBy(() -> codec.open(new BrowserSessionRef("id", secret)))
        .isInstanceOfSatisfying(
            KintsugiException.class, e -> assertThat(e.code()).isEqualTo(FailureCode.AUTH_ERROR));
  }

  @Test
  void sessionIsValidUntilItExpires() {
    assertThat(
            codec(keys, END.minusSeconds(1))
                .open(new BrowserSessionRef("id", secret))
                .tokenSha256())
        .isEqualTo(TOKEN);
    assertRejected(codec(keys, END), secret);
  }

  @Test
  void rejectsForgedSessionsAndThoseOfOtherClusters() {
    assertRejected(codec(newKeys(), START), secret);
    var codec = codec(keys, START);
    assertRejected(codec, codec.issue(new OpenBrowserSession("other", TOKEN), 0).secret());
    var prefix = secret.substring(0, secret.lastIndexOf('.') + 1);
    for (var forged : List.of("", "w1.", prefix, prefix + "AAAA", prefix + "A".repeat(200))) {
      assertRejected(codec(keys, START), forged);
    }
  }

  @Test
  void rejectsSessionThatWasOpenedWhileTheClockWasAhead() {
    assertRejected(codec(keys, START.minusSeconds(3_600)), secret);
  }
}
