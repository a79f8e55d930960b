package io.kintsugi.gateway.s3.handler;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;

/// Handles GetBucketVersioning and PutBucketVersioning.
public final class VersioningHandlers {
  private static final int MAX_DOCUMENT_BYTES = 64 * 1024;

  private final RuntimeEnvironment env;

  public VersioningHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> get(S3RequestContext context, String bucket) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(bucket))
        .onSuccess(found ->
            context
                .exchange()
                .respond(
                    200,
                    XmlWriter.document("VersioningConfiguration")
                        .put("Status", found.versioning())))
        .mapEmpty();
  }

  public Future<Void> put(S3RequestContext context, String bucket) {
    return BufferedRequestBody.read(env, context, MAX_DOCUMENT_BYTES, true)
        .map(XmlRequestParser::parseVersioning)
        .onSuccess(status -> context.exchange().describeChange("status=" + status))
        .compose(status ->
            env.bus()
                .request(
                    CatalogContract.UPDATE_BUCKET,
                    new CatalogContract.UpdateBucket(bucket, null, null, null, null, null, status)))
        .onSuccess(_ -> context.exchange().respond(200))
        .mapEmpty();
  }
}
