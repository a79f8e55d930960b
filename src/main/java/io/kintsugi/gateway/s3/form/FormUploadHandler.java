package io.kintsugi.gateway.s3.form;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.spool.SpoolFile;
import io.kintsugi.common.transfer.QuotaReservations;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChecked;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.auth.AuthenticatedRequest;
import io.kintsugi.gateway.s3.auth.Presigning;
import io.kintsugi.gateway.s3.auth.S3Authenticator;
import io.kintsugi.gateway.s3.form.PostPolicy.SizeRange;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.http.UnauthorizedBody;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3OperationParser;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Handles PostObject by translating the form into a PutObject request.
///
/// The signature, the policy and the caller's rights are checked before the file is accepted. The
/// PUT starts only when the whole form has arrived and is valid, so a rejected or interrupted
/// upload never reaches storage.
public final class FormUploadHandler {
  /// The steps that a form upload shares with every other request.
  public interface Pipeline {
    Future<S3RequestContext> authorize(
        S3Exchange exchange, AuthenticatedRequest authenticated, S3Operation operation);

    /// Runs `work` with the memory that the body of the operation needs.
    Future<Void> withBodyMemory(
        S3RequestContext context, S3Operation operation, Supplier<Future<Void>> work);

    Future<Void> route(S3RequestContext context, S3Operation operation);
  }

  private record Upload(
      UploadForm form,
      S3Operation put,
      S3RequestContext context,
      SizeRange size,
      QuotaChecked quotas) {}

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final Path spoolDirectory;
  private final S3Authenticator authenticator;
  private final Pipeline pipeline;

  public FormUploadHandler(
      Vertx vertx,
      RuntimeEnvironment env,
      Path spoolDirectory,
      S3Authenticator authenticator,
      Pipeline pipeline) {
    this.vertx = vertx;
    this.env = env;
    this.spoolDirectory = spoolDirectory;
    this.authenticator = authenticator;
    this.pipeline = pipeline;
  }

  public Future<Void> handle(S3Exchange exchange, S3RequestHead post, @Nullable String hostBucket) {
    var spool = new SpoolFile(vertx, spoolDirectory);
    var reader = new FormBodyReader(exchange, spool);
    return reader
        .readFields()
        .compose(form ->
            UnauthorizedBody.holdDuring(
                exchange, authorize(exchange, form, form.toPutRequest(post), hostBucket)))
        .compose(upload ->
            pipeline.withBodyMemory(
                upload.context(),
                upload.put(),
                () ->
                    readFile(reader, upload)
                        .compose(_ -> store(upload, spool, reader.blockBytes()))))
        .andThen(_ -> spool.close());
  }

  /// A form does not declare the size of its file, which therefore counts as it arrives.
  private Future<Void> readFile(FormBodyReader reader, Upload upload) {
    var room = QuotaReservations.of(vertx).open(upload.quotas());
    return reader.readFile(upload.size(), room::resize).andThen(_ -> room.release());
  }

  private Future<Upload> authorize(
      S3Exchange exchange, UploadForm form, S3RequestHead head, @Nullable String hostBucket) {
    return authenticator
        .authenticateForm(exchange.loginAttempt(), form.fields(), head)
        .compose(authenticated -> {
          var put = S3OperationParser.parse(head, hostBucket);
          var size = checkPolicy(exchange, form, requireNonNull(put.bucket()));
          return pipeline
              .authorize(exchange, authenticated, put)
              .compose(context ->
                  checkQuota(context, requireNonNull(put.bucket()), form.key())
                      .map(quotas -> new Upload(form, put, context, size, quotas)));
        });
  }

  private Future<QuotaChecked> checkQuota(S3RequestContext context, String bucket, String key) {
    if (!context.documents().isAvailable()) {
      return Future.succeededFuture(QuotaChecked.UNLIMITED);
    }
    context.documents().requireExists();
    return env.bus()
        .request(CatalogContract.CHECK_QUOTA, new CheckQuota(bucket, key, 0, null, 0, 0));
  }

  /// Only an anonymous form has no policy.
  private SizeRange checkPolicy(S3Exchange exchange, UploadForm form, String bucket) {
    var encoded = form.fields().get("policy");
    if (encoded == null) {
      return SizeRange.ANY;
    }
    var policy = PostPolicy.parse(encoded);
    policy.check(form, bucket, env.clock().instant());
    exchange.setFormPresigning(new Presigning(policy.signedAt()));
    return policy.size();
  }

  private Future<Void> store(Upload upload, SpoolFile spool, int blockBytes) {
    var context = upload.context();
    var head = context.head();
    var headers = new HashMap<>(head.headers());
    headers.put("content-length", Long.toString(spool.sizeBytes()));
    var sized =
        new AuthenticatedRequest(
            context.authenticated().principal(),
            new S3RequestHead(head.method(), head.path(), head.params(), headers),
            context.authenticated().payload(),
            null,
            context.authenticated().key());
    context.exchange().replaceBody(new SpooledFileStream(spool, blockBytes));
    context.exchange().interceptSuccess(putHeaders -> respond(upload, putHeaders));
    return pipeline.route(
        new S3RequestContext(context.exchange(), sized, context.documents()), upload.put());
  }

  private static void respond(Upload upload, Map<String, String> putHeaders) {
    var exchange = upload.context().exchange();
    putHeaders.forEach(exchange::addResponseHeader);
    var bucket = requireNonNull(upload.put().bucket());
    var etag = requireNonNull(putHeaders.get("ETag"));
    var url = upload.context().url();
    var redirect = upload.form().redirectUrl(bucket, etag);
    exchange.addResponseHeader("Location", redirect == null ? url : redirect);
    int status = redirect == null ? upload.form().successStatus() : 303;
    if (status == 201) {
      exchange.respond(
          status,
          XmlWriter.plainDocument("PostResponse")
              .put("Location", url)
              .put("Bucket", bucket)
              .put("Key", upload.form().key())
              .put("ETag", etag));
    } else {
      exchange.respond(status);
    }
  }
}
