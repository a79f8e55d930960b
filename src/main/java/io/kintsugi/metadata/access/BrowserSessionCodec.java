package io.kintsugi.metadata.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.access.AccessContract.BrowserSession;
import io.kintsugi.contract.access.AccessContract.BrowserSessionRef;
import io.kintsugi.contract.access.AccessContract.OpenBrowserSession;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Schedules;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/// Issues and opens browser sessions. A session is the hash of a token, or who has signed in
/// without one, and an expiry time. It is encrypted with the cluster key and bound to the session
/// id. It needs no storage, so it works on every node and after a restart. It does not contain the
/// token.
final class BrowserSessionCodec {
  static final Duration LIFETIME = Duration.ofHours(12);
  private static final String PURPOSE = "browser-session/";

  /// With a subject the hash is empty.
  ///
  /// @param revocationStamp that of the latest revocation when a token opened the session
  record Content(
      String tokenSha256,
      Instant expires,
      @Nullable LoginSubject subject,
      @Nullable Long revocationStamp) {}

  private final KeyRing keys;
  private final InstantSource clock;

  BrowserSessionCodec(KeyRing keys, InstantSource clock) {
    this.keys = keys;
    this.clock = clock;
  }

  BrowserSession issue(OpenBrowserSession request, long revocationStamp) {
    return issue(request.sessionId(), request.tokenSha256(), null, revocationStamp);
  }

  BrowserSession issue(String sessionId, LoginSubject subject) {
    return issue(sessionId, "", subject, null);
  }

  private BrowserSession issue(
      String sessionId,
      String tokenSha256,
      @Nullable LoginSubject subject,
      @Nullable Long revocationStamp) {
    var content =
        JsonCodec.encode(
            new Content(tokenSha256, clock.instant().plus(LIFETIME), subject, revocationStamp));
    return new BrowserSession(
        SecretCipher.wrap(keys, PURPOSE + sessionId, content), LIFETIME.toSeconds());
  }

  /// Throws AUTH_ERROR if the session is forged or has expired.
  Content open(BrowserSessionRef session) {
    Content content;
    try {
      var json =
          new String(
              SecretCipher.unwrapPresented(keys, PURPOSE + session.sessionId(), session.secret()),
              UTF_8);
      content = JsonCodec.decode(json, Content.class);
    } catch (IllegalArgumentException e) {
      throw KintsugiException.of(FailureCode.AUTH_ERROR, "The session is not valid. Sign in again.")
          .withCause(e);
    }
    if (Schedules.isDue(content.expires().minus(LIFETIME), LIFETIME, clock.instant())) {
      throw KintsugiException.of(FailureCode.AUTH_ERROR, "The session has expired. Sign in again.");
    }
    return content;
  }
}
