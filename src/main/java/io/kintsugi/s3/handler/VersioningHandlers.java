package io.kintsugi.s3.handler;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.http.BufferedRequestBody;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.XmlRequestParser;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;

/// Handles GetBucketVersioning and PutBucketVersioning.
public final class VersioningHandlers {
  private static final int DOCUMENT_BYTES_MAX = 64 * 1024;

  private final RuntimeEnvironment env;

  public VersioningHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> get(S3RequestContext requested, String bucket) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(bucket))
        .onSuccess(found ->
            requested
                .exchange()
                .answer(
                    200,
                    XmlWriter.document("VersioningConfiguration")
                        .put("Status", found.versioning())))
        .mapEmpty();
  }

  public Future<Void> put(S3RequestContext requested, String bucket) {
    if (requested.head().header("x-amz-mfa") != null) {
      throw XmlRequestParser.noMfaDelete();
    }
    return BufferedRequestBody.read(env, requested, DOCUMENT_BYTES_MAX, true)
        .map(XmlRequestParser::versioning)
        .compose(word ->
            env.bus()
                .request(
                    CatalogContract.CHANGE_BUCKET,
                    new CatalogContract.ChangeBucket(bucket, null, null, null, null, null, word)))
        .onSuccess(_ -> requested.exchange().answer(200))
        .mapEmpty();
  }
}
