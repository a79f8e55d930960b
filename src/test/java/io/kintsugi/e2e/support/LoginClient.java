package io.kintsugi.e2e.support;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.gateway.rest.RestTestClient.Response;
import io.kintsugi.metadata.access.oidc.ExternalOidcProvider;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Signs in to a node as the dashboard does, and calls its Security Token Service.
public record LoginClient(RunningNode node) {
  public static final String ADMIN_TOKEN = "configured-admin-token";

  /// The two secrets that a browser keeps.
  public record Session(String cookie, String key) {
    public static Session of(Response response) {
      assertThat(response.status()).as(response.response().body()).isEqualTo(200);
      return new Session(cookieOf(response), response.data().getString("session_key"));
    }

    public static String cookieOf(Response response) {
      return requireNonNull(response.header("Set-Cookie")).split(";", 2)[0];
    }
  }

  /// Starts a node with [#ADMIN_TOKEN] and these further variables.
  public static RunningNode serve(Path data, Map<String, String> variables) {
    var command = new ArrayList<>(List.of("env", "KINTSUGI_ADMIN_TOKEN=" + ADMIN_TOKEN));
    variables.forEach((name, value) -> command.add(name + "=" + value));
    return RunningNode.start(
        data, command, "serve", "--listen=127.0.0.1", "--tls=off", "--origins=3");
  }

  public Response call(String method, String path, @Nullable JsonObject body, String... headers) {
    try (var rest = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
      return rest.call(method, path, body == null ? null : body.encode(), headers);
    }
  }

  public Response call(Session session, String method, String path, @Nullable JsonObject body) {
    var headers =
        List.of(
            "Cookie", session.cookie(), "X-Session-Key", session.key(), "Origin", node.httpUrl());
    return call(method, path, body, headers.toArray(String[]::new));
  }

  public JsonObject admin(String method, String path, @Nullable JsonObject body) {
    var response = call(method, "/api/v1/" + path, body, "Authorization", "Bearer " + ADMIN_TOKEN);
    assertThat(response.status()).as(response.response().body()).isBetween(200, 201);
    return response.data();
  }

  public void createUser(String name, String password) {
    admin("POST", "users", JsonObject.of("name", name, "permissions", List.of("monitoring:read")));
    admin("PUT", "users/" + name + "/password", JsonObject.of("password", password));
  }

  /// Creates the bucket `shared` and a group that may use it and open the dashboard.
  public void createGroupWithBucket(String group) {
    var policy =
        """
        {"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::shared*"}]}
        """;
    admin("PUT", "buckets/shared", new JsonObject());
    admin("PUT", "access-policies/shared", JsonObject.of("document", policy));
    admin(
        "POST",
        "groups",
        JsonObject.of(
            "name",
            group,
            "policies",
            List.of("shared"),
            "permissions",
            List.of("monitoring:read")));
  }

  public AwsCredentials createKey(String user) {
    var key =
        admin("POST", "keys", JsonObject.of("user", user, "grants", Map.of("shared", "write")));
    return AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
  }

  public Response signIn(String user, String password) {
    return call(
        "POST", "/api/v1/login/password", JsonObject.of("user", user, "password", password));
  }

  public int statusOf(Session session) {
    return call(session, "GET", "/api/v1/session", null).status();
  }

  /// Starts a login and visits the provider. Returns the body of the callback.
  public JsonObject visit(ExternalOidcProvider provider) throws Exception {
    var login = call("POST", "/api/v1/login/oidc", null).data();
    var response = provider.visit(login.getString("authorization_url"));
    return JsonObject.of(
        "login_key", login.getString("login_key"),
        "state", response.get("state"),
        "code", response.get("code"));
  }

  public Response finish(JsonObject callback) {
    return call("POST", "/api/v1/login/oidc/callback", callback);
  }

  public String assumeRole(AwsCredentials parent) throws Exception {
    return callSts(parent, "Action=AssumeRole", "Action=AssumeRole");
  }

  public String assumeRoleWithWebIdentity(String token) throws Exception {
    return callSts(null, "", "Action=AssumeRoleWithWebIdentity&WebIdentityToken=" + token);
  }

  public String assumeRoleWithLdap(String name, String password) throws Exception {
    var form =
        "Action=AssumeRoleWithLDAPIdentity&LDAPUsername=%s&LDAPPassword=%s"
            .formatted(URLEncoder.encode(name, UTF_8), URLEncoder.encode(password, UTF_8));
    return callSts(null, "", form);
  }

  public String callSts(@Nullable AwsCredentials signer, String signedForm, String form)
      throws Exception {
    var uri = URI.create(node.s3Url() + "/");
    var request = HttpRequest.newBuilder(uri).POST(BodyPublishers.ofString(form));
    if (signer != null) {
      AwsV4HttpSigner.create()
          .sign(b ->
              b.identity(signer)
                  .request(SdkHttpRequest.builder().uri(uri).method(SdkHttpMethod.POST).build())
                  .payload(ContentStreamProvider.fromUtf8String(signedForm))
                  .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "sts")
                  .putProperty(AwsV4HttpSigner.REGION_NAME, "eu-west-1"))
          .request()
          .forEachHeader((name, values) -> {
            if (!name.equalsIgnoreCase("Host")) {
              request.header(name, values.getFirst());
            }
          });
    }
    try (var http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      return http.send(request.build(), BodyHandlers.ofString()).body();
    }
  }

  public static String element(String xml, String name) {
    assertThat(xml).contains("<" + name + ">");
    return xml.replaceFirst("(?s).*<" + name + ">(.*?)</.*", "$1");
  }

  /// Returns a client for the key in a response of the Security Token Service.
  public NodeS3Client s3(String xml) {
    return new NodeS3Client(
        node.s3Url(),
        StaticCredentialsProvider.create(
            AwsSessionCredentials.create(
                element(xml, "AccessKeyId"),
                element(xml, "SecretAccessKey"),
                element(xml, "SessionToken"))));
  }

  /// Lists the bucket `shared` with a temporary key. Returns OK or the error code.
  public String tryKey(String xml) {
    try (var s3 = s3(xml)) {
      s3.client().listObjectsV2(b -> b.bucket("shared"));
      return "OK";
    } catch (S3Exception e) {
      return e.awsErrorDetails().errorCode();
    }
  }
}
