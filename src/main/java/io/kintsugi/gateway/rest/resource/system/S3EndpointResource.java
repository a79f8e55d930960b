package io.kintsugi.gateway.rest.resource.system;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.config.S3ProtocolConfig;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.S3EndpointGuess;
import io.kintsugi.gateway.rest.support.S3EndpointGuess.Approach;
import io.kintsugi.gateway.rest.support.S3EndpointGuess.Listeners;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.MinioMetricsPaths;
import io.kintsugi.gateway.web.TrustedProxies;
import io.vertx.core.Future;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.web.RoutingContext;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Tells a caller what an S3 client needs to connect: the URL, the region and whom to trust.
public final class S3EndpointResource {
  private static final String DEFAULT_REGION = "us-east-1";
  private static final int PEM_LINE_LENGTH = 64;
  private static final Pattern PRESIGNED =
      Pattern.compile("(^|&)(X-Amz-Signature|AWSAccessKeyId)=");

  /// The tags of host names and IP addresses among a certificate's alternative names.
  private static final List<Integer> HOST_NAME_TAGS = List.of(2, 7);

  private final HttpServerRegistry servers;
  private final TrustedProxies proxies;
  private final S3ProtocolConfig s3;

  public S3EndpointResource(
      HttpServerRegistry servers, TrustedProxies proxies, S3ProtocolConfig s3) {
    this.servers = servers;
    this.proxies = proxies;
    this.s3 = s3;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(
            "/api/v1/s3-endpoint",
            request -> Future.succeededFuture(RestResponse.data(describe(request.http())))));
  }

  /// Answers an S3 client with an S3 error that names the right address, and passes on all other
  /// requests. MinIO's default ports are ours in reverse.
  public void refuseS3Client(RoutingContext context) {
    var request = context.request();
    if (MinioMetricsPaths.contains(context.normalizedPath())) {
      refuse(context, MinioMetricsPaths.advice(request.localAddress().port()));
      return;
    }
    var authorization = requireNonNullElse(request.getHeader("Authorization"), "");
    var query = requireNonNullElse(request.query(), "");
    var guess =
        authorization.startsWith("AWS")
                || PRESIGNED.matcher(query).find()
                || context.normalizedPath().startsWith("/minio/")
            ? guess(request)
            : null;
    if (guess == null) {
      context.next();
      return;
    }
    var url = guess.url().replaceAll("[^\\w.:/\\[\\]-]", "");
    refuse(
        context,
        "This is the port of Kintsugi's dashboard and REST API. Send S3 requests to the S3 port, at %s."
            .formatted(url));
  }

  private static void refuse(RoutingContext context, String message) {
    RestRequest.traceOf(context).explain("InvalidRequest", KintsugiException.invalid(message));
    var document =
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Error><Code>InvalidRequest</Code><Message>%s</Message></Error>"
            .formatted(message);
    context
        .response()
        .setStatusCode(400)
        .putHeader("Content-Type", "application/xml")
        .end(context.request().method().name().equals("HEAD") ? "" : document);
  }

  private @Nullable S3EndpointGuess guess(HttpServerRequest request) {
    var s3Port = servers.ports().get("s3");
    return s3Port == null
        ? null
        : S3EndpointGuess.of(
            approachOf(request),
            new Listeners(request.localAddress().port(), s3Port, request.isSSL(), s3.domain()));
  }

  private JsonObject describe(HttpServerRequest request) {
    var guess = guess(request);
    if (guess == null) {
      throw KintsugiException.notFound("This node does not serve S3. Ask a node that does.");
    }
    return new JsonObject()
        .put("url", guess.url())
        .put("direct", guess.direct())
        .put("region", requireNonNullElse(s3.region(), DEFAULT_REGION))
        .put("certificate", describe(servers.certificateChain()));
  }

  private Approach approachOf(HttpServerRequest request) {
    var client = proxies.clientOf(request);
    // Any proxy is believed here, because the result is only advice to its own client.
    boolean secure =
        client.secure()
            || s3.behindTlsProxy()
            || "https".equals(request.getHeader("X-Forwarded-Proto"));
    var authority = request.authority();
    var host = authority == null ? request.localAddress().hostAddress() : authority.host();
    return new Approach(
        host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host,
        authority == null ? request.localAddress().port() : authority.port(),
        secure,
        client.proxied());
  }

  private static @Nullable JsonObject describe(List<X509Certificate> chain) {
    if (chain.isEmpty()) {
      return null;
    }
    var last = chain.getLast();
    boolean rooted = last.getSubjectX500Principal().equals(last.getIssuerX500Principal());
    try {
      return new JsonObject()
          .put("names", namesOf(chain.getFirst()))
          .put("self_signed", rooted && chain.size() == 1)
          .put("issuer", last.getIssuerX500Principal().getName())
          .put("root_pem", rooted ? toPem(last) : null);
    } catch (CertificateEncodingException | CertificateParsingException e) {
      throw new IllegalStateException("Cannot read the node's certificate", e);
    }
  }

  private static List<String> namesOf(X509Certificate certificate)
      throws CertificateParsingException {
    var names = certificate.getSubjectAlternativeNames();
    return names == null
        ? List.of()
        : names.stream()
            .filter(name -> HOST_NAME_TAGS.contains((Integer) name.getFirst()))
            .map(name -> requireNonNull(name.get(1)).toString())
            .toList();
  }

  private static String toPem(X509Certificate certificate) throws CertificateEncodingException {
    var encoder = Base64.getMimeEncoder(PEM_LINE_LENGTH, new byte[] {'\n'});
    return "-----BEGIN CERTIFICATE-----\n%s\n-----END CERTIFICATE-----\n"
        .formatted(encoder.encodeToString(certificate.getEncoded()));
  }
}
