package io.kintsugi.contract.object;

import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Converts CORS rules to and from the stored document. The S3 gateway does both, so that nothing
/// is stored that it would refuse or could not read.
public final class CorsContract {
  /// Fails with INVALID_REQUEST if a rule is not valid.
  public static final RpcMethod<CorsRuleList, CorsDocument> ENCODE_CORS =
      new RpcMethod<>("s3.call.encode-cors.v1", CorsRuleList.class, CorsDocument.class);

  public static final RpcMethod<CorsDocument, CorsRuleList> DECODE_CORS =
      new RpcMethod<>("s3.call.decode-cors.v1", CorsDocument.class, CorsRuleList.class);

  public record CorsDocument(String text) {}

  public record CorsRuleList(List<CorsRuleFields> rules) {}

  public record CorsRuleFields(
      @Nullable String id,
      List<String> origins,
      List<String> methods,
      List<String> allowedHeaders,
      List<String> exposedHeaders,
      @Nullable Integer maxAgeSeconds) {}

  private CorsContract() {}
}
