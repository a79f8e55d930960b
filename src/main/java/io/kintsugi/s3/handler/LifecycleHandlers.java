package io.kintsugi.s3.handler;

import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.GetRetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.http.BufferedRequestBody;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.LifecycleXml;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import java.util.List;

/// Handles Get, Put and DeleteBucketLifecycleConfiguration, which work on the bucket's retention
/// rules.
public final class LifecycleHandlers {
  private static final int MAX_DOCUMENT_BYTES = 512 * 1024;

  private final RuntimeEnvironment env;

  public LifecycleHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> get(S3RequestContext context, String bucket) {
    return env.bus()
        .request(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(bucket))
        .map(policy -> {
          if (policy.rules().isEmpty()) {
            throw S3GatewayException.of(S3ErrorCode.NO_SUCH_LIFECYCLE);
          }
          return LifecycleXml.write(policy.rules());
        })
        .onSuccess(xml -> context.exchange().respond(200, xml))
        .mapEmpty();
  }

  public Future<Void> put(S3RequestContext context, String bucket) {
    var exchange = context.exchange();
    return BufferedRequestBody.parse(env, context, MAX_DOCUMENT_BYTES, true, LifecycleXml::parse)
        .compose(rules ->
            exchange.compute(() -> {
              exchange.access().requireLifecycleRules(bucket, rules);
              return rules;
            }))
        .compose(rules -> save(bucket, rules))
        .onSuccess(_ -> context.exchange().respond(200));
  }

  public Future<Void> delete(S3RequestContext context, String bucket) {
    return save(bucket, List.of()).onSuccess(_ -> context.exchange().respond(204));
  }

  private Future<Void> save(String bucket, List<RetentionRule> rules) {
    return env.bus()
        .request(
            RetentionContract.CHANGE_RETENTION_POLICY,
            ChangeRetentionPolicy.ofBucket(bucket, rules))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          boolean invalid =
              failure.is(FailureCode.INVALID_REQUEST) || failure.is(FailureCode.VALIDATION_ERROR);
          return Future.failedFuture(
              invalid
                  ? S3GatewayException.of(S3ErrorCode.INVALID_ARGUMENT, failure.text())
                  : cause);
        })
        .mapEmpty();
  }
}
