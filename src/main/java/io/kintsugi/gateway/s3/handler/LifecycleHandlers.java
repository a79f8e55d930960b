package io.kintsugi.gateway.s3.handler;

import io.kintsugi.contract.retention.LifecycleDocument;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.GetRetentionPolicy;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RuleAuthor;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.LifecycleXml;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Handles Get, Put and DeleteBucketLifecycleConfiguration, which work on the bucket's retention
/// rules.
public final class LifecycleHandlers {
  private static final int MAX_DOCUMENT_BYTES = 512 * 1024;

  private static final String MINIMUM_SIZE_HEADER = "x-amz-transition-default-minimum-object-size";

  /// The first is the default.
  private static final List<String> MINIMUM_SIZES =
      List.of("all_storage_classes_128K", LifecycleDocument.MINIMUM_VARIES);

  private final RuntimeEnvironment env;

  public LifecycleHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> get(S3RequestContext context, String bucket) {
    return load(bucket)
        .compose(policy -> {
          if (policy.rules().isEmpty()) {
            throw S3GatewayException.of(S3ErrorCode.NO_SUCH_LIFECYCLE);
          }
          var document = policy.document();
          addMinimumSize(context, document == null ? null : document.transitionMinimumSize());
          return context
              .exchange()
              .compute(() ->
                  LifecycleXml.write(policy.rules(), document == null ? null : document.xml()));
        })
        .onSuccess(xml -> context.exchange().respond(200, xml))
        .mapEmpty();
  }

  public Future<Void> put(S3RequestContext context, String bucket) {
    var exchange = context.exchange();
    var minimumSize = context.head().header(MINIMUM_SIZE_HEADER);
    if (minimumSize != null && !MINIMUM_SIZES.contains(minimumSize)) {
      throw S3GatewayException.invalidArgument(
          MINIMUM_SIZE_HEADER + " must be one of " + MINIMUM_SIZES + ".",
          MINIMUM_SIZE_HEADER,
          minimumSize);
    }
    Function<byte[], Future<LifecycleXml.Parsed>> parser =
        body ->
            load(bucket)
                .compose(current ->
                    exchange.turns().compute(() -> LifecycleXml.parse(body, current.rules())));
    return BufferedRequestBody.read(env, context, MAX_DOCUMENT_BYTES, true, parser)
        .compose(parsed ->
            exchange.compute(() -> {
              exchange.access().requireLifecycleRules(parsed.rules());
              var rules = parsed.rules();
              var author =
                  RuleAuthor.of(rules, context.authenticated().principal(), AcceptedRisks.NONE);
              return ChangeRetentionPolicy.ofBucket(
                      bucket, rules, new LifecycleDocument(parsed.xml(), minimumSize))
                  .withRules(rules, author);
            }))
        .compose(this::save)
        .onSuccess(_ -> {
          addMinimumSize(context, minimumSize);
          exchange.respond(200);
        });
  }

  private Future<RetentionPolicy> load(String bucket) {
    return env.bus()
        .request(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(bucket));
  }

  private static void addMinimumSize(S3RequestContext context, @Nullable String requested) {
    context
        .exchange()
        .addResponseHeader(
            MINIMUM_SIZE_HEADER, requested == null ? MINIMUM_SIZES.getFirst() : requested);
  }

  public Future<Void> delete(S3RequestContext context, String bucket) {
    return save(ChangeRetentionPolicy.ofBucket(bucket, List.of()))
        .onSuccess(_ -> context.exchange().respond(204));
  }

  private Future<Void> save(ChangeRetentionPolicy change) {
    return env.bus()
        .request(RetentionContract.CHANGE_RETENTION_POLICY, change)
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (Risk.refusedBy(cause) != null) {
            throw S3GatewayException.invalidRequest(
                failure.text()
                    + " S3 cannot accept that risk. Save a transition to that class in the dashboard or on the command line first ('kintsugi expiry add ID --bucket BUCKET --prefix PREFIX --transition CLASS=WHEN --accept-risk weaker-class').");
          }
          if (failure.is(FailureReason.STORAGE_CLASS)) {
            throw S3GatewayException.of(S3ErrorCode.INVALID_STORAGE_CLASS, failure.text());
          }
          boolean invalid =
              failure.is(FailureCode.INVALID_REQUEST) || failure.is(FailureCode.VALIDATION_ERROR);
          return Future.failedFuture(
              invalid ? S3GatewayException.invalidArgument(failure.text()) : cause);
        })
        .mapEmpty();
  }
}
