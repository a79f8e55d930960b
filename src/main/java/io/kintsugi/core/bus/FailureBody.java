package io.kintsugi.core.bus;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The serialized form of a [KintsugiException].
public record FailureBody(
    @Nullable String code, @Nullable String message, @Nullable Map<String, String> details) {
  private static final Logger LOG = LoggerFactory.getLogger(FailureBody.class);

  public static FailureBody of(KintsugiException failure) {
    return new FailureBody(failure.code().name(), failure.text(), failure.details());
  }

  /// Parses a peer's failure. Malformed JSON and unknown codes from a newer peer become
  /// `INTERNAL_ERROR`.
  public static KintsugiException parse(String json) {
    try {
      var body = JsonCodec.decode(json, FailureBody.class);
      var details = body.details() == null ? Map.<String, String>of() : body.details();
      var message =
          body.message() == null ? "The peer reported a failure without a message" : body.message();
      return new KintsugiException(
          FailureCode.parse(body.code(), FailureCode.INTERNAL_ERROR), message, details);
    } catch (IllegalArgumentException e) {
      LOG.warn("Failed to parse failure from peer body={}", json, e);
      return KintsugiException.of(
              FailureCode.INTERNAL_ERROR, "The peer reported a failure that cannot be parsed")
          .withCause(e);
    }
  }
}
