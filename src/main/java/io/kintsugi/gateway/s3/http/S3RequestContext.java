package io.kintsugi.gateway.s3.http;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.gateway.s3.auth.AuthenticatedRequest;
import io.kintsugi.gateway.s3.auth.PayloadSigningMode;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.web.document.BucketDocuments;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/// An authenticated request and its HTTP exchange, as passed to the handlers.
///
/// @param documents the configuration of the bucket that the request addresses
public record S3RequestContext(
    S3Exchange exchange, AuthenticatedRequest authenticated, BucketDocuments documents) {
  private static final long MAX_PUT_BYTES = 5L * 1024 * 1024 * 1024;

  public S3RequestHead head() {
    return authenticated.head();
  }

  /// Returns the request as if it had been sent with this header.
  public S3RequestContext withHeader(String name, String value) {
    var head = head();
    var headers = new HashMap<>(head.headers());
    headers.put(name, value);
    var changed =
        new AuthenticatedRequest(
            authenticated.principal(),
            new S3RequestHead(head.method(), head.path(), head.params(), headers),
            authenticated.payload(),
            authenticated.signer(),
            authenticated.key());
    return new S3RequestContext(exchange, changed, documents);
  }

  /// Returns the user, by whom requests share the node. It is empty for an anonymous request.
  public String caller() {
    return authenticated.principal().user();
  }

  /// Returns the bucket event of a request that creates an object. The head of a form upload is
  /// that of a PUT, so the method is taken from the wire.
  public BucketEventType creationEvent() {
    if (exchange.request().method().name().equals("POST")) {
      return head().hasParam("uploadId") ? BucketEventType.COMPLETE_UPLOAD : BucketEventType.POST;
    }
    return head().header("x-amz-copy-source") == null ? BucketEventType.PUT : BucketEventType.COPY;
  }

  public boolean asksForBypass() {
    return "true".equalsIgnoreCase(head().header("x-amz-bypass-governance-retention"));
  }

  /// Returns the URL of the request without its query, in the client's addressing style.
  public String url() {
    var host = head().headers().getOrDefault("host", "");
    return exchange.request().scheme() + "://" + host + SigV4.uriEncode(head().path(), true);
  }

  /// Returns the declared payload length. Throws if it is missing or exceeds 5 GiB.
  public long payloadBytes() {
    var length = PayloadSigningMode.lengthBytes(head(), authenticated.payload());
    if (length == null) {
      throw S3GatewayException.of(S3ErrorCode.MISSING_CONTENT_LENGTH);
    }
    if (length > MAX_PUT_BYTES) {
      throw S3GatewayException.of(
          S3ErrorCode.ENTITY_TOO_LARGE,
          Map.of(
              "ProposedSize", Long.toString(length),
              "MaxSizeAllowed", Long.toString(MAX_PUT_BYTES)));
    }
    return length;
  }

  public RequestBodyVerifier newVerifier(long lengthBytes, boolean verifyChecksum) {
    return RequestBodyVerifier.of(
        head(), authenticated.payload(), authenticated.signer(), lengthBytes, verifyChecksum);
  }

  /// Returns whether a signature, MD5 or checksum covers the body.
  public boolean hasIntegrityCheck() {
    return !(authenticated.payload() instanceof PayloadSigningMode.Unsigned)
        || head().header("content-md5") != null
        || Arrays.stream(ChecksumAlgorithm.values())
            .anyMatch(algorithm -> head().header(algorithm.header()) != null);
  }
}
