package io.kintsugi.gateway.s3.http;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.LogThrottle;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.web.RequestClient;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Logs the 5xx responses of one gateway instance. Each error code has its own rate limit, so that
/// a client cannot hide one kind of failure behind a flood of another.
public final class S3ErrorLog {
  private static final Logger LOG = LoggerFactory.getLogger(S3ErrorLog.class);
  private static final int MIN_SERVER_ERROR_STATUS = 500;

  private final RuntimeEnvironment env;
  private final Map<S3ErrorCode, LogThrottle> throttles = new EnumMap<>(S3ErrorCode.class);

  public S3ErrorLog(RuntimeEnvironment env) {
    this.env = env;
  }

  void record(
      RequestClient client,
      String method,
      @Nullable S3Operation operation,
      S3GatewayException error,
      Throwable cause) {
    int status = error.code().status();
    if (status < MIN_SERVER_ERROR_STATUS
        || !throttles
            .computeIfAbsent(error.code(), _ -> new LogThrottle(LOG, env::nanos))
            .tryAcquire()) {
      return;
    }
    boolean fromGateway = cause instanceof S3GatewayException;
    var failure = KintsugiException.from(cause);
    boolean unexpected = error.code() == S3ErrorCode.INTERNAL_ERROR;
    var event = unexpected ? LOG.atError().setCause(cause) : LOG.atWarn();
    event
        .addKeyValue("client", client.addressText())
        .addKeyValue("bucket", operation == null ? null : operation.bucket())
        .addKeyValue("object", operation == null ? null : operation.key())
        .addKeyValue("code", fromGateway ? error.code().wireName() : failure.code())
        .log(
            "S3 request failed method={} status={} error={}",
            LogThrottle.truncate(method),
            status,
            LogThrottle.truncate(fromGateway ? error.text() : failure.text()));
  }
}
