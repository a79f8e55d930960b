package io.kintsugi.gateway.s3.cors;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.bucket.BucketDocumentCache;
import io.kintsugi.gateway.s3.bucket.BucketDocuments;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Handles Get, Put and DeleteBucketCors for regular and trees.
public final class CorsHandlers {
  static final int MAX_DOCUMENT_BYTES = 64 * 1024;

  private final RuntimeEnvironment env;
  private final BucketDocumentCache documents;

  public CorsHandlers(RuntimeEnvironment env, BucketDocumentCache documents) {
    this.env = env;
    this.documents = documents;
  }

  static @Nullable CorsConfiguration configurationOf(BucketDocuments bucket) {
    return bucket.parsed(
        BucketDocumentKind.CORS, CorsConfiguration.class, CorsConfiguration::parse);
  }

  public Future<Void> handle(S3RequestContext context, S3Operation.BucketCors operation) {
    return switch (operation) {
      case S3Operation.GetBucketCors _ -> get(context);
      case S3Operation.PutBucketCors(var bucket) -> put(context, bucket);
      case S3Operation.DeleteBucketCors(var bucket) -> delete(context, bucket);
    };
  }

  private static Future<Void> get(S3RequestContext context) {
    var configuration = configurationOf(context.documents().requireExists());
    if (configuration == null) {
      throw S3GatewayException.of(S3ErrorCode.NO_SUCH_CORS);
    }
    context.exchange().respond(200, configuration.toXml());
    return Future.succeededFuture();
  }

  private Future<Void> put(S3RequestContext context, String bucket) {
    return BufferedRequestBody.parse(
            env,
            context,
            MAX_DOCUMENT_BYTES,
            true,
            document -> CorsConfiguration.parse(document).toXml().toString())
        .compose(xml -> documents.put(bucket, BucketDocumentKind.CORS, xml))
        .onSuccess(_ -> context.exchange().respond(200));
  }

  private Future<Void> delete(S3RequestContext context, String bucket) {
    return documents
        .remove(bucket, BucketDocumentKind.CORS)
        .onSuccess(_ -> context.exchange().respond(204));
  }
}
