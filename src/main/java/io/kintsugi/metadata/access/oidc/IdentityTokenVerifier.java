package io.kintsugi.metadata.access.oidc;

import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.auth.NoSuchKeyIdException;
import io.vertx.ext.auth.impl.jose.JWK;
import io.vertx.ext.auth.impl.jose.JWT;
import java.security.SignatureException;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Verifies identity tokens against one set of the provider's keys. Thread-safe.
///
/// The library checks the signature. Its own check of the claims accepts a token without an
/// audience or an expiry, and does not say why it refuses one, so the claims are checked here.
final class IdentityTokenVerifier {
  static final Duration CLOCK_SKEW = Duration.ofMinutes(1);

  private static final Logger LOG = LoggerFactory.getLogger(IdentityTokenVerifier.class);
  private static final Pattern COMPACT_FORM = Pattern.compile("[\\w-]+\\.[\\w-]+\\.[\\w-]*");
  private static final Pattern PUBLIC_KEY_ALGORITHM =
      Pattern.compile("(RS|PS|ES)(256|384|512)|EdDSA");
  private static final String UNKNOWN_KEY = "unknown-key";

  private final String issuer;
  private final JWT keys = new JWT();

  /// Ignores the keys that are symmetric, meant for encryption or not supported.
  IdentityTokenVerifier(String issuer, JsonObject keySet) {
    this.issuer = issuer;
    for (var value : keySet.getJsonArray("keys", new JsonArray())) {
      if (value instanceof JsonObject key
          && !"oct".equals(key.getValue("kty"))
          && !"enc".equals(key.getValue("use"))) {
        addKey(key.copy());
      }
    }
  }

  /// The key set is trusted for its origin, so a certificate adds nothing but an expiry date.
  private void addKey(JsonObject key) {
    key.remove("x5c");
    try {
      keys.addJWK(new JWK(key));
    } catch (RuntimeException e) {
      LOG.debug("Ignored a key of the identity provider", e);
    }
  }

  boolean hasKeys() {
    return !keys.isUnsecure();
  }

  /// Returns the claims. Throws AUTH_ERROR with the reason, which repeats nothing from the token.
  JsonObject verify(String token, List<String> audiences, Instant now) {
    var claims = verifySignature(token);
    if (!issuer.equals(claims.getValue("iss"))) {
      throw invalid("its issuer is not " + issuer);
    }
    if (Collections.disjoint(ClaimMapper.textsOf(claims.getValue("aud")), audiences)) {
      throw invalid("its audience is none of " + audiences);
    }
    if (!(claims.getValue("sub") instanceof String subject) || subject.isEmpty()) {
      throw invalid("it has no subject");
    }
    // A logout token is signed like an identity token, but proves no login.
    if (claims.containsKey("events")) {
      throw invalid("it reports an event");
    }
    checkTime(claims, now);
    return claims;
  }

  private JsonObject verifySignature(String token) {
    if (!PUBLIC_KEY_ALGORITHM.matcher(algorithmOf(token)).matches()) {
      throw invalid("it is not signed with a public-key algorithm such as RS256");
    }
    if (!hasKeys()) {
      throw unknownKey();
    }
    try {
      return keys.decode(token);
    } catch (NoSuchKeyIdException e) {
      throw unknownKey().withCause(e);
    } catch (SignatureException | RuntimeException e) {
      throw invalid("its signature is wrong").withCause(e);
    }
  }

  private static String algorithmOf(String token) {
    if (!COMPACT_FORM.matcher(token).matches()) {
      throw invalid("it is not a JSON Web Token");
    }
    try {
      var header = Base64.getUrlDecoder().decode(token.substring(0, token.indexOf('.')));
      return String.valueOf(new JsonObject(Buffer.buffer(header)).getValue("alg"));
    } catch (RuntimeException e) {
      throw invalid("it is not a JSON Web Token").withCause(e);
    }
  }

  private static void checkTime(JsonObject claims, Instant now) {
    if (!(claims.getValue("exp") instanceof Number expires)) {
      throw invalid("it has no expiry");
    }
    if (expires.longValue() <= now.minus(CLOCK_SKEW).getEpochSecond()) {
      throw KintsugiException.of(
          FailureCode.AUTH_ERROR,
          "The identity token has expired. Get a new one from the provider.",
          LoginContract.TOKEN_STATUS,
          "expired");
    }
    if (claims.getValue("nbf") instanceof Number start
        && start.longValue() > now.plus(CLOCK_SKEW).getEpochSecond()) {
      throw invalid("its validity starts in the future; compare the clocks");
    }
  }

  /// Returns whether newer keys could change the outcome.
  static boolean isUnknownKey(Throwable cause) {
    return UNKNOWN_KEY.equals(KintsugiException.from(cause).detail(LoginContract.TOKEN_STATUS));
  }

  private static KintsugiException unknownKey() {
    return invalid("it is signed with a key that the provider does not publish")
        .withDetails(Map.of(LoginContract.TOKEN_STATUS, UNKNOWN_KEY));
  }

  static KintsugiException invalid(String reason) {
    return KintsugiException.of(
        FailureCode.AUTH_ERROR, "The identity token is not valid: " + reason + ".");
  }
}
