package io.kintsugi.e2e.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.grpc.GrpcTestClient;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.auth.S3Credentials;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4FamilyHttpSigner.AuthLocation;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;

/// Sends the calls of `hostile-text-calls.txt`, with each field encoded as its place requires.
final class HostileTextClient implements AutoCloseable {
  static final Pattern FIELD = Pattern.compile("«([^»]*)»");

  private static final Pattern NESTED_JSON = Pattern.compile("`([^`]*)`");
  private static final String KEY = "kintsugi";
  private static final String SECRET = "kintsugi-secret";

  private final RunningNode node;
  private final Vertx vertx = Vertx.vertx();
  private final HttpClient http1 =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final HttpClient http2 = HttpClient.newHttpClient();
  private final GrpcTestClient grpc;

  /// A response, whose status is 599 if the connection failed.
  record Reply(int status, String body) {}

  HostileTextClient(RunningNode node) throws Exception {
    this.node = node;
    grpc = new GrpcTestClient(vertx, node.rest().get("/admin/verticles").at("/ports/grpc").asInt());
  }

  Reply send(String call) throws Exception {
    var parts = call.split(" ", 3);
    var api = parts[0];
    var method = parts[1];
    // The target ends at the first space outside of a field.
    var rest = parts[2].split(" (?![^«]*»)", 2);
    var target = replace(FIELD, rest[0], text -> SigV4.uriEncode(text, false));
    var body = rest.length == 1 ? "" : encodeBody(api, rest[1]);
    try {
      return switch (api) {
        case "REST" ->
            exchange(
                http1,
                HttpRequest.newBuilder(URI.create(node.httpUrl() + target))
                    .header("Content-Type", "application/json")
                    .method(method, BodyPublishers.ofString(body)));
        case "GRPC" -> sendGrpc(target, body);
        case "S3" -> sendRaw(method, target, Map.of(), body.getBytes(UTF_8));
        case "HEADER" -> {
          var header = body.split(": ", 2);
          yield sendRaw(method, target, Map.of(header[0], header[1]), new byte[0]);
        }
        case "ADMIN" -> {
          var cipher = new S3Credentials(KEY, SECRET).adminCipher();
          yield sendRaw(method, target, Map.of(), cipher.encrypt(body.getBytes(UTF_8)));
        }
        default -> sendSigned(api, method, target, body);
      };
    } catch (IOException e) {
      return new Reply(599, e.toString());
    }
  }

  private static String encodeBody(String api, String body) {
    if (body.startsWith("<")) {
      // Unlike 1.0, this version admits references to control characters.
      return "<?xml version=\"1.1\"?>"
          + replace(FIELD, body, text -> join(text.codePoints(), c -> "&#" + c + ";"));
    }
    if (body.startsWith("{")) {
      var json = replace(FIELD, body, text -> join(text.chars(), c -> "\\u%04x".formatted(c)));
      return replace(NESTED_JSON, json, Json::encode);
    }
    return replace(FIELD, body, text -> api.equals("STS") ? SigV4.uriEncode(text, false) : text);
  }

  private static String join(IntStream characters, IntFunction<String> escape) {
    return characters.mapToObj(escape).collect(Collectors.joining());
  }

  private static String replace(Pattern pattern, String text, UnaryOperator<String> encode) {
    return pattern
        .matcher(text)
        .replaceAll(match -> Matcher.quoteReplacement(encode.apply(match.group(1))));
  }

  private Reply sendGrpc(String method, String body) {
    var status = grpc.call(method, body, Map.of()).status();
    return switch (status) {
      case OK -> new Reply(200, "");
      case INVALID_ARGUMENT -> new Reply(400, "");
      default -> new Reply(500, status.name());
    };
  }

  private Reply sendRaw(String method, String target, Map<String, String> extra, byte[] body)
      throws IOException {
    var headers = new HashMap<>(extra);
    headers.put("content-length", Integer.toString(body.length));
    headers.put(
        "content-md5", Base64.getEncoder().encodeToString(Digests.newDigest("MD5").digest(body)));
    var hash = HexFormat.of().formatHex(Digests.newDigest("SHA-256").digest(body));
    try (var client = new RawS3Client(URI.create(node.s3Url()).getPort())) {
      var head = client.signedHead(method, target, hash, headers);
      client.send(Buffer.buffer(head).appendBytes(body).getBytes());
      var response = client.receive();
      return new Reply(response.status(), response.body());
    }
  }

  private Reply sendSigned(String api, String method, String target, String body) throws Exception {
    boolean sts = api.equals("STS");
    var uri = URI.create(node.s3Url() + target);
    // The signer leaves the payload unsigned only for HTTPS.
    var unsigned =
        SdkHttpRequest.builder().method(SdkHttpMethod.fromValue(method)).uri(uri).protocol("https");
    var signed =
        AwsV4HttpSigner.create()
            .sign(signing -> {
              signing
                  .identity(AwsBasicCredentials.create(KEY, SECRET))
                  .request(unsigned.build())
                  .payload(ContentStreamProvider.fromUtf8String(body))
                  .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, sts ? "sts" : "s3")
                  .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1");
              if (!sts) {
                signing
                    .putProperty(AwsV4HttpSigner.PAYLOAD_SIGNING_ENABLED, false)
                    .putProperty(AwsV4HttpSigner.AUTH_LOCATION, AuthLocation.QUERY_STRING)
                    .putProperty(AwsV4HttpSigner.EXPIRATION_DURATION, Duration.ofMinutes(5));
              }
            })
            .request();
    var request = HttpRequest.newBuilder(signed.toBuilder().protocol("http").build().getUri());
    signed.forEachHeader((name, values) -> {
      if (!name.equalsIgnoreCase("host")) {
        request.header(name, values.getFirst());
      }
    });
    request.method(method, BodyPublishers.ofString(body));
    return exchange(api.equals("HTTP2") ? http2 : http1, request);
  }

  private static Reply exchange(HttpClient client, HttpRequest.Builder request) throws Exception {
    var response =
        client.send(request.timeout(Duration.ofSeconds(15)).build(), BodyHandlers.ofString());
    return new Reply(response.statusCode(), response.body());
  }

  @Override
  public void close() {
    http1.shutdownNow();
    http2.shutdownNow();
    vertx.close().await();
  }
}
