package io.kintsugi.metadata.access.oidc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.math.BigInteger;
import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.interfaces.RSAPrivateCrtKey;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Runs the npm package `oidc-provider` as a child process on loopback. The test knows its signing
/// key, and so can also make tokens that the provider would never issue.
public final class ExternalOidcProvider implements AutoCloseable {
  public static final String CLIENT_ID = "kintsugi";

  /// Has characters that must be escaped in Basic authentication.
  public static final String CLIENT_SECRET = "client+secret/100%";

  private static final Path LIBRARY =
      Path.of("target/servers/oidc-provider/node_modules/oidc-provider/lib/index.js");

  private final Process process;
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final String issuer;
  private List<String> redirectUris = List.of("http://127.0.0.1:1/");
  private KeyPair key = newKey();
  private int keyNumber;

  public ExternalOidcProvider() throws Exception {
    assertThat(LIBRARY).as("the provider, which bin/verify installs").exists();
    process =
        new ProcessBuilder(
                "node", "src/test/resources/oidc/provider.mjs", LIBRARY.toAbsolutePath().toString())
            .redirectErrorStream(true)
            .start();
    var output = process.inputReader(UTF_8);
    var line = output.readLine();
    while (line != null && !line.startsWith("issuer=")) {
      System.err.println(line);
      line = output.readLine();
    }
    issuer = requireNonNull(line, "The provider did not start").substring("issuer=".length());
    Thread.ofVirtual().start(() -> output.lines().forEach(_ -> {}));
    publish(false);
  }

  private static KeyPair newKey() throws GeneralSecurityException {
    var generator = KeyPairGenerator.getInstance("RSA");
    generator.initialize(2_048);
    return generator.generateKeyPair();
  }

  public String issuer() {
    return issuer;
  }

  public void allowRedirectsTo(String... uris) throws Exception {
    redirectUris = List.of(uris);
    publish(false);
  }

  /// Replaces the signing key, and withdraws the old one.
  void rotateKey() throws Exception {
    key = newKey();
    keyNumber++;
    publish(false);
  }

  void publish(boolean claimsOnlyInUserInfo) throws Exception {
    var rsa = (RSAPrivateCrtKey) key.getPrivate();
    var jwk = JsonObject.of("kty", "RSA", "kid", keyId());
    Map.of(
            "n", rsa.getModulus(),
            "e", rsa.getPublicExponent(),
            "d", rsa.getPrivateExponent(),
            "p", rsa.getPrimeP(),
            "q", rsa.getPrimeQ(),
            "dp", rsa.getPrimeExponentP(),
            "dq", rsa.getPrimeExponentQ(),
            "qi", rsa.getCrtCoefficient())
        .forEach((name, number) -> jwk.put(name, encode(toUnsignedBytes(number))));
    control(
        JsonObject.of(
            "clientId", CLIENT_ID,
            "clientSecret", CLIENT_SECRET,
            "redirectUris", redirectUris,
            "keys", JsonArray.of(jwk),
            "claimsOnlyInUserInfo", claimsOnlyInUserInfo));
  }

  private static byte[] toUnsignedBytes(BigInteger number) {
    var bytes = number.toByteArray();
    return bytes[0] == 0 ? Arrays.copyOfRange(bytes, 1, bytes.length) : bytes;
  }

  public void setDown(boolean down) throws Exception {
    control(JsonObject.of("down", down));
  }

  int keyRequests() throws Exception {
    return control(new JsonObject());
  }

  /// Chooses who is signed in from now on.
  public void useAccount(String subject, String... groups) throws Exception {
    control(JsonObject.of("account", JsonObject.of("sub", subject, "groups", List.of(groups))));
  }

  private int control(JsonObject changes) throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create(issuer + "/test"))
            .POST(BodyPublishers.ofString(changes.encode()));
    return Integer.parseInt(http.send(request.build(), BodyHandlers.ofString()).body());
  }

  /// Acts as a new browser, and returns the query with which the provider sends it back.
  public Map<String, String> visit(String authorizationUrl) throws Exception {
    var location = URI.create(authorizationUrl);
    try (var browser =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .cookieHandler(new CookieManager())
            .build()) {
      while (location.toString().startsWith(issuer + "/")) {
        var response =
            browser.send(HttpRequest.newBuilder(location).build(), BodyHandlers.ofString());
        assertThat(response.statusCode()).as(response.body()).isEqualTo(303);
        location = location.resolve(response.headers().firstValue("Location").orElseThrow());
      }
    }
    return Stream.of(location.getQuery().split("&"))
        .map(pair -> pair.split("=", 2))
        .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
  }

  /// Returns an identity token that the provider has issued, as an application would obtain it.
  public String issueToken(String subject, String... groups) throws Exception {
    useAccount(subject, groups);
    var verifier = "v".repeat(43);
    var challenge = encode(Digests.newDigest("SHA-256").digest(verifier.getBytes(UTF_8)));
    var redirect = "&redirect_uri=" + redirectUris.getFirst();
    var code =
        visit(
                issuer
                    + "/auth?response_type=code&scope=openid+profile&code_challenge_method=S256"
                    + "&client_id=%s&code_challenge=%s%s".formatted(CLIENT_ID, challenge, redirect))
            .get("code");
    var basic = CLIENT_ID + ":" + SigV4.uriEncode(CLIENT_SECRET, false);
    var form = "grant_type=authorization_code&code=" + code + "&code_verifier=" + verifier;
    var request =
        HttpRequest.newBuilder(URI.create(issuer + "/token"))
            .header(
                "Authorization",
                "Basic " + Base64.getEncoder().encodeToString(basic.getBytes(UTF_8)))
            .header("Content-Type", "application/x-www-form-urlencoded")
            .POST(BodyPublishers.ofString(form + redirect));
    return new JsonObject(http.send(request.build(), BodyHandlers.ofString()).body())
        .getString("id_token");
  }

  public JsonObject validClaims() {
    return JsonObject.of(
        "iss",
        issuer,
        "aud",
        CLIENT_ID,
        "sub",
        "ann",
        "groups",
        JsonArray.of("staff"),
        "exp",
        Instant.now().plus(Duration.ofHours(1)).getEpochSecond());
  }

  String keyId() {
    return "key-" + keyNumber;
  }

  byte[] publicKey() {
    return key.getPublic().getEncoded();
  }

  public String sign(JsonObject claims) throws GeneralSecurityException {
    return sign(keyId(), claims);
  }

  String sign(String keyId, JsonObject claims) throws GeneralSecurityException {
    var text = unsigned(JsonObject.of("alg", "RS256", "kid", keyId), claims);
    var signature = Signature.getInstance("SHA256withRSA");
    signature.initSign(key.getPrivate());
    signature.update(text.getBytes(UTF_8));
    return text + "." + encode(signature.sign());
  }

  static String unsigned(JsonObject header, JsonObject claims) {
    return encode(header.toBuffer().getBytes()) + "." + encode(claims.toBuffer().getBytes());
  }

  static String encode(byte[] bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  @Override
  public void close() {
    http.close();
    process.destroy();
  }
}
