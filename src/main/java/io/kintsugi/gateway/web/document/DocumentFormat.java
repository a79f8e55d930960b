package io.kintsugi.gateway.web.document;

import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.BucketPolicy;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import java.util.List;
import java.util.function.BiFunction;

/// A compiled form of one kind of bucket document.
///
/// @param bytesPerChar the estimated heap of that form for each character of the text
/// @param compiler takes the name of the bucket and the text
public record DocumentFormat<T>(
    BucketDocumentKind kind,
    Class<T> type,
    int bytesPerChar,
    BiFunction<String, String, T> compiler) {
  static final DocumentFormat<BucketAcl> ACL =
      new DocumentFormat<>(
          BucketDocumentKind.ACL, BucketAcl.class, 12, (_, text) -> BucketAcl.decode(text));

  static final DocumentFormat<BucketPolicy> POLICY =
      new DocumentFormat<>(
          BucketDocumentKind.POLICY,
          BucketPolicy.class,
          BucketPolicy.BYTES_PER_CHAR,
          BucketPolicyParser::parse);

  /// What [BucketDocuments#accessRules] needs.
  public static final List<DocumentFormat<?>> ACCESS_RULES =
      List.of(ACL, POLICY, text(BucketDocumentKind.RESTORED));

  /// What [BucketDocuments#text] needs for a document that can be long.
  public static DocumentFormat<String> text(BucketDocumentKind kind) {
    return new DocumentFormat<>(kind, String.class, 2, (_, text) -> text);
  }
}
