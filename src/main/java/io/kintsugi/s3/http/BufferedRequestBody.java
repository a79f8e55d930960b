package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;

/// Reads a small request body, such as an XML document, into memory.
public final class BufferedRequestBody implements RequestBodyPump.Target {
  private final Buffer all = Buffer.buffer();

  private BufferedRequestBody() {}

  /// Reads and verifies the body.
  ///
  /// @param verifyChecksum false if `x-amz-checksum-*` describes the object instead of this body
  public static Future<byte[]> read(
      RuntimeEnvironment env, S3RequestContext requested, int bytesMax, boolean checksumIsOfBody) {
    var head = requested.head();
    boolean hasBody =
        head.header("content-length") != null || head.header("transfer-encoding") != null;
    long length = hasBody ? requested.payloadBytes() : 0;
    if (length > bytesMax) {
      throw S3GatewayException.of(
          S3ErrorCode.MALFORMED_XML, "The XML document exceeds the maximum size.");
    }
    var body = new BufferedRequestBody();
    var checks = requested.checks(length, checksumIsOfBody);
    var pump = new RequestBodyPump(env, requested.exchange(), checks, body);
    requested
        .exchange()
        .onGone(() -> pump.stop(S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY)));
    return pump.run().map(_ -> body.all.getBytes());
  }

  @Override
  public void write(Buffer bytes) {
    all.appendBuffer(bytes);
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
