package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.vertx.core.Future;
import java.util.List;

/// Hashes replicas on their origins and saves the results in the catalog. A different hash for an
/// unchanged size and modification time is recorded as a mismatch.
public final class ReplicaVerifier {
  private static final long TIMEOUT_MILLIS = 5_000;

  /// The lowest read throughput assumed when computing timeouts.
  private static final long MIN_BYTES_PER_SECOND = 1_000_000;

  private final RuntimeEnvironment env;
  private final CorruptReplicaRegistry corruptReplicas;
  private final KeyedSerialExecutor originQueue = new KeyedSerialExecutor();

  public ReplicaVerifier(RuntimeEnvironment env, CorruptReplicaRegistry corruptReplicas) {
    this.env = env;
    this.corruptReplicas = corruptReplicas;
  }

  /// Hashes a file, one at a time per origin, and returns its updated record. Fails with CONFLICT
  /// (`what=file-changed`) if its fingerprint changed.
  Future<FileRecord> verify(FileReplica replica, FileRateLimit rateLimit) {
    return originQueue.submit(replica.originId(), () -> verifyNow(replica, rateLimit));
  }

  /// Like [#verify], for a verification that reports what it finds.
  Future<FileRecord> verifyForReport(FileReplica replica, FileRateLimit rateLimit) {
    return originQueue.submit(replica.originId(), () -> hash(replica, rateLimit, true));
  }

  /// Like [#verify], but bypasses the origin's queue.
  public Future<FileRecord> verifyNow(FileReplica replica, FileRateLimit rateLimit) {
    return hash(replica, rateLimit, false);
  }

  private Future<FileRecord> hash(
      FileReplica replica, FileRateLimit rateLimit, boolean byVerification) {
    var originId = replica.originId();
    var path = replica.path();
    var fingerprint = replica.fingerprint();
    var call = OriginFileReadContract.HASH_FILE.at(originId);
    long bytesPerSecond = rateLimit.bytesPerSecond();
    long minBytesPerSecond =
        bytesPerSecond == 0 ? MIN_BYTES_PER_SECOND : Math.min(MIN_BYTES_PER_SECOND, bytesPerSecond);
    long timeoutMillis =
        call.timeoutMillis() + fingerprint.sizeBytes() / Math.max(1, minBytesPerSecond / 1_000);
    return env.bus()
        .request(
            call,
            new HashFile(path, replica.source().path(), fingerprint, rateLimit, timeoutMillis),
            timeoutMillis)
        .map(hash ->
            new SaveFileRecord(
                originId, path, fingerprint, hash.sha256(), hash.checksums(), byVerification))
        .compose(save ->
            env.bus()
                .request(CatalogTreeContract.SAVE_FILE_RECORD, save)
                .onFailure(_ -> corruptReplicas.onSaveFailed(replica, save)))
        .onSuccess(corruptReplicas::onVerified);
  }

  /// Records the hash of a file that was just written, without reading it.
  Future<FileRecord> recordExpectedHash(
      String originId, String path, Fingerprint fingerprint, String sha256) {
    return env.bus()
        .request(
            CatalogTreeVerificationContract.SAVE_EXPECTED_CHECKSUM,
            new SaveFileRecord(originId, path, fingerprint, sha256));
  }

  Future<Void> requireCatalogAvailable() {
    return env.bus()
        .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(List.of()))
        .mapEmpty();
  }

  Future<Fingerprint> stat(String originId, String path) {
    return env.bus()
        .request(OriginFileReadContract.FIND_FILE.at(originId), new FindFile(path), TIMEOUT_MILLIS)
        .map(FoundFile::fingerprint);
  }
}
