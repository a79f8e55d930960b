package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.XmlElement;
import io.kintsugi.web.UploadLimiter;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;

/// Reads a small request body, such as an XML document, into memory.
public final class BufferedRequestBody implements RequestBodyPump.Target {
  private static final int MAX_XML_BYTES = 64 * 1024;

  private final Buffer content = Buffer.buffer();

  private BufferedRequestBody() {}

  /// Reads, verifies and parses an XML document of at most 64 KiB.
  public static Future<XmlElement> readXml(
      RuntimeEnvironment env, S3RequestContext context, String rootName) {
    return read(env, context, MAX_XML_BYTES, true)
        .map(document -> XmlElement.parse(document, rootName));
  }

  /// Reads and verifies the body.
  ///
  /// @param verifyChecksum false if `x-amz-checksum-*` describes the object instead of this body
  public static Future<byte[]> read(
      RuntimeEnvironment env, S3RequestContext context, int maxBytes, boolean verifyChecksum) {
    var head = context.head();
    boolean hasBody =
        head.header("content-length") != null || head.header("transfer-encoding") != null;
    long length = hasBody ? context.payloadBytes() : 0;
    if (length > maxBytes) {
      throw S3GatewayException.of(
          S3ErrorCode.MALFORMED_XML, "The XML document exceeds the maximum size.");
    }
    var body = new BufferedRequestBody();
    var verifier = context.newVerifier(length, verifyChecksum);
    var pump = new RequestBodyPump(env, context.exchange(), verifier, body);
    context
        .exchange()
        .onDisconnect(() -> pump.stop(S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY)));
    // The buffer doubles as it grows, and is copied once.
    return UploadLimiter.SHARED.run(3 * length, () -> pump.run().map(_ -> body.content.getBytes()));
  }

  @Override
  public void write(Buffer bytes) {
    content.appendBuffer(bytes);
  }

  @Override
  public boolean isFull() {
    return false;
  }

  @Override
  public boolean hasFailed() {
    return false;
  }

  @Override
  public void onDrain(Runnable task) {
    task.run();
  }
}
