package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileReplica;
import io.vertx.core.Future;
import java.util.List;

/// Hashes replicas on their origins and saves the results in the catalog. A different hash for an
/// unchanged size and modification time marks the replica as corrupt.
public final class ReplicaVerifier {
  private static final long TIMEOUT_MILLIS = 5_000;

  /// The lowest read throughput assumed when computing timeouts.
  private static final long SLOWEST = 1_000_000;

  private final RuntimeEnvironment env;
  private final CorruptReplicaRegistry rots;
  private final PerOriginTaskQueue lanes = new PerOriginTaskQueue();

  public ReplicaVerifier(RuntimeEnvironment env, CorruptReplicaRegistry rots) {
    this.env = env;
    this.rots = rots;
  }

  /// Hashes a file, one at a time per origin, and returns its updated record. Fails with CONFLICT
  /// (`what=file-changed`) if its fingerprint changed.
  Future<FileRecord> prove(FileReplica seen, long bytesPerSecond) {
    return lanes.run(seen.source().originId(), () -> proveNow(seen, bytesPerSecond));
  }

  /// Like [#verify], but bypasses the origin's queue.
  Future<FileRecord> proveNow(FileReplica seen, long bytesPerSecond) {
    var originId = seen.source().originId();
    var path = seen.path();
    var stamp = seen.stamp();
    var call = OriginFileReadContract.HASH_FILE.at(originId);
    long slowest = bytesPerSecond == 0 ? SLOWEST : Math.min(SLOWEST, bytesPerSecond);
    long limitMillis = call.timeoutMillis() + stamp.sizeBytes() / Math.max(1, slowest / 1_000);
    return env.bus()
        .request(call, new HashFile(path, stamp, bytesPerSecond, limitMillis), limitMillis)
        .compose(hash ->
            env.bus()
                .request(
                    CatalogTreeContract.SAVE_FILE_RECORD,
                    new SaveFileRecord(originId, path, stamp, hash.sha256()))
                .onFailure(_ -> rots.unkept(seen, hash.sha256())))
        .onSuccess(rots::proved);
  }

  /// Records the hash of a file that was just written, without reading it.
  Future<FileRecord> expect(String originId, String path, FileStamp stamp, String sha256) {
    return env.bus()
        .request(
            CatalogTreeVerificationContract.EXPECT_FILE,
            new SaveFileRecord(originId, path, stamp, sha256));
  }

  Future<Void> requireKept() {
    return env.bus()
        .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(List.of()))
        .mapEmpty();
  }

  Future<FileStamp> look(String originId, String path) {
    return env.bus()
        .request(OriginFileReadContract.FIND_FILE.at(originId), new FindFile(path), TIMEOUT_MILLIS)
        .map(FoundFile::stamp);
  }
}
