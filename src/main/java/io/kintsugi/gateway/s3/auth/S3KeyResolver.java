package io.kintsugi.gateway.s3.auth;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.FindS3Key;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.web.auth.CredentialCache;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Finds the secret and the grants of an access key, which is either the key in the node's
/// configuration or one that an administrator has created.
public final class S3KeyResolver {
  private @Nullable S3Credentials configured;
  private final CredentialCache<S3Credentials> stored;
  private final TemporaryKeyResolver temporary;

  public S3KeyResolver(RuntimeEnvironment env, @Nullable S3Credentials configured) {
    this.configured = configured;
    stored =
        CredentialCache.create(
            env,
            accessKey ->
                env.bus()
                    .request(AccessContract.FIND_S3_KEY, new FindS3Key(accessKey))
                    .map(key -> new S3Credentials(key.principal(), key.secretKey())));
    temporary = new TemporaryKeyResolver(env, this::resolve);
  }

  public void setConfiguredKey(@Nullable S3Credentials key) {
    configured = key;
  }

  Future<S3Credentials> resolve(S3KeyRef key) {
    var token = key.sessionToken();
    return token == null ? resolve(key.accessKey()) : temporary.resolve(key.accessKey(), token);
  }

  /// Fails with InvalidAccessKeyId for an unknown key, and with a retryable error if the key cannot
  /// be looked up.
  public Future<S3Credentials> resolve(String accessKey) {
    if (configured != null && configured.accessKey().equals(accessKey)) {
      return Future.succeededFuture(configured);
    }
    if (accessKey.length() > AccessContract.MAX_ACCESS_KEY_LENGTH) {
      return Future.failedFuture(AuthenticatedRequest.invalidAccessKey(accessKey));
    }
    return stored
        .get(accessKey)
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.AUTH_ERROR)
                    ? AuthenticatedRequest.invalidAccessKey(accessKey).because(cause)
                    : cause));
  }
}
