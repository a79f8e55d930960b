package io.kintsugi.metadata.access;

import io.kintsugi.common.encryption.SealedRecords;
import io.kintsugi.contract.access.LoginContract.IssuedTemporaryKey;
import io.kintsugi.contract.access.LoginContract.TemporaryKey;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyRef;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;

/// Issues and opens temporary S3 keys. The session token is the key's secret and scope, encrypted
/// with the cluster key and bound to the access key. The key is not stored, so it works on every
/// node and after a restart, and no number of keys can fill the database or the journal.
record TemporaryKeyCodec(
    SealedRecords sealed,
    CredentialIssuer issuer,
    TemporaryKeyRevocations revocations,
    SessionTagTests tagTests,
    IdentityRepository identities,
    FencedAccess fencedAccess) {
  private static final String PURPOSE = "temporary-key/";

  Future<IssuedTemporaryKey> issue(TemporaryKeyScope scope) {
    fencedAccess.requireS3KeysUsable();
    return tagTests
        .record(scope)
        .compose(_ -> revocations.latestStamp())
        .map(stamp -> {
          var accessKey = issuer.newTemporaryAccessKey();
          var key = new TemporaryKey(issuer.newSecret(), scope, stamp, true);
          return new IssuedTemporaryKey(
              accessKey, key.secretKey(), sealed.seal(PURPOSE + accessKey, key));
        });
  }

  Future<TemporaryKey> open(TemporaryKeyRef ref) {
    var key =
        sealed
            .open(PURPOSE + ref.accessKey(), ref.sessionToken(), TemporaryKey.class)
            .orElseThrow(TemporaryKeyCodec::invalid);
    if (key.tagTestsStored() == null && SessionTagTests.testsOf(key.scope()) != null) {
      throw invalid();
    }
    fencedAccess.requireS3KeysUsable();
    return revocations
        .isRevoked(ref.accessKey(), key)
        .compose(revoked -> revoked ? refuse(key.scope()) : Future.succeededFuture(key));
  }

  private Future<TemporaryKey> refuse(TemporaryKeyScope scope) {
    var parent = scope.parent();
    return parent == null
        ? Future.failedFuture(invalid())
        : identities.refuse(invalid(), scope.user(), parent.accessKey(), parent.accessKey());
  }

  private static KintsugiException invalid() {
    return KintsugiException.of(
        FailureCode.AUTH_ERROR, "The session token is not valid or has been revoked");
  }
}
