package io.kintsugi.gateway.s3.handler;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.bucket.BucketDocumentCache;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.EncryptionHeaders;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.XmlElement;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;

/// Handles Get, Put and DeleteBucketEncryption.
///
/// The stored document is the name of the algorithm, followed by a word for each option that was
/// set. The options have no effect, but tools such as Terraform expect to read them back.
public final class BucketEncryptionHandlers {
  private static final String ROOT = "ServerSideEncryptionConfiguration";
  private static final String DEFAULT = "ApplyServerSideEncryptionByDefault";
  private static final String BUCKET_KEY = "BucketKeyEnabled";
  private static final String BLOCKED = "BlockedEncryptionTypes";
  private static final String BUCKET_KEY_WORD = " bucket-key";
  private static final String NONE_BLOCKED_WORD = " none-blocked";

  private final RuntimeEnvironment env;
  private final BucketDocumentCache documents;

  public BucketEncryptionHandlers(RuntimeEnvironment env, BucketDocumentCache documents) {
    this.env = env;
    this.documents = documents;
  }

  public Future<Void> get(S3RequestContext context) {
    var document = context.documents().requireExists().text(BucketDocumentKind.ENCRYPTION);
    if (document == null) {
      throw S3GatewayException.of(S3ErrorCode.NO_SUCH_ENCRYPTION);
    }
    var xml = XmlWriter.document(ROOT).open("Rule");
    xml.open(DEFAULT).put("SSEAlgorithm", EncryptionHeaders.AES256).close();
    xml.put(BUCKET_KEY, document.contains(BUCKET_KEY_WORD));
    if (document.contains(NONE_BLOCKED_WORD)) {
      xml.open(BLOCKED).put("EncryptionType", "NONE").close();
    }
    context.exchange().respond(200, xml.close());
    return Future.succeededFuture();
  }

  public Future<Void> put(S3RequestContext context, String bucket) {
    return BufferedRequestBody.readXml(env, context, ROOT)
        .map(BucketEncryptionHandlers::toDocument)
        .compose(text -> documents.put(bucket, BucketDocumentKind.ENCRYPTION, text))
        .onSuccess(_ -> context.exchange().respond(200));
  }

  static String toDocument(XmlElement document) {
    var rule =
        document.allowOnly("Rule").requiredChild("Rule").allowOnly(DEFAULT, BUCKET_KEY, BLOCKED);
    var blocked = rule.child(BLOCKED);
    if (blocked != null
        && blocked.children().stream().anyMatch(type -> !type.text().equals("NONE"))) {
      throw S3GatewayException.notImplemented(
          "Blocking encryption types is not supported. Use a bucket policy instead.");
    }
    var byDefault = rule.requiredChild(DEFAULT).allowOnly("SSEAlgorithm", "KMSMasterKeyID");
    var algorithm = byDefault.requiredText("SSEAlgorithm");
    if (!EncryptionHeaders.isAes256(algorithm)) {
      throw XmlElement.malformed("SSEAlgorithm must be AES256.");
    }
    var keyId = byDefault.childText("KMSMasterKeyID");
    if (keyId != null && !keyId.isEmpty()) {
      throw EncryptionHeaders.invalid(DEFAULT, "A KMSMasterKeyID is not applicable to AES256.");
    }
    return algorithm
        + (Boolean.parseBoolean(rule.childText(BUCKET_KEY)) ? BUCKET_KEY_WORD : "")
        + (blocked == null || blocked.children().isEmpty() ? "" : NONE_BLOCKED_WORD);
  }

  public Future<Void> delete(S3RequestContext context, String bucket) {
    return documents
        .remove(bucket, BucketDocumentKind.ENCRYPTION)
        .onSuccess(_ -> context.exchange().respond(204));
  }
}
