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

/// Has files read where they lie, one at a time on each origin, and what was found kept: other
/// bytes under the same size and time are rot.
public final class ReplicaVerifier {
  private static final long TIMEOUT_MILLIS = 5_000;

  /// Bytes a second that any place reads.
  private static final long SLOWEST = 1_000_000;

  private final RuntimeEnvironment env;
  private final CorruptReplicaRegistry rots;
  private final PerOriginTaskQueue lanes = new PerOriginTaskQueue();

  public ReplicaVerifier(RuntimeEnvironment env, CorruptReplicaRegistry rots) {
    this.env = env;
    this.rots = rots;
  }

  /// What the file is known to be after it was read. Fails with CONFLICT (`what=file-changed`) if
  /// it does not bear this stamp.
  Future<FileRecord> prove(FileReplica seen, long bytesPerSecond) {
    return lanes.run(seen.source().originId(), () -> proveNow(seen, bytesPerSecond));
  }

  /// As [#prove], without waiting for others that are read there.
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

  /// What the file should have is known by the way it was made; it was not read yet.
  Future<FileRecord> expect(String originId, String path, FileStamp stamp, String sha256) {
    return env.bus()
        .request(
            CatalogTreeVerificationContract.EXPECT_FILE,
            new SaveFileRecord(originId, path, stamp, sha256));
  }

  /// Fails while nothing that is found can be kept.
  Future<Void> requireKept() {
    return env.bus()
        .request(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(List.of()))
        .mapEmpty();
  }

  /// What lies there now.
  Future<FileStamp> look(String originId, String path) {
    return env.bus()
        .request(OriginFileReadContract.FIND_FILE.at(originId), new FindFile(path), TIMEOUT_MILLIS)
        .map(FoundFile::stamp);
  }
}
