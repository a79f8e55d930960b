package io.kintsugi.federation.write;

import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.QuarantineFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileReplica;
import io.vertx.core.Future;

/// Backs up and removes files that a write or delete supersedes. Content that clients never saw is
/// preserved on its origin, because it may be the only copy.
final class SupersededFileHandler {
  /// The lowest copy throughput assumed when computing timeouts.
  private static final long MIN_BYTES_PER_MILLI = 1_000;

  private SupersededFileHandler() {}

  static Future<Void> backUp(RuntimeEnvironment env, FileReplica copy) {
    var call = OriginFileWriteContract.QUARANTINE_FILE.at(copy.source().originId());
    return env.bus()
        .request(
            call,
            new QuarantineFile(copy.path(), copy.stamp()),
            call.timeoutMillis() + copy.stamp().sizeBytes() / MIN_BYTES_PER_MILLI)
        .mapEmpty();
  }

  static Future<Void> remove(RuntimeEnvironment env, FileReplica copy, boolean keepBackup) {
    var call = OriginFileWriteContract.REMOVE_FILE.at(copy.source().originId());
    return env.bus()
        .request(
            call,
            new RemoveFile(copy.path(), copy.stamp(), keepBackup),
            call.timeoutMillis()
                + (keepBackup ? copy.stamp().sizeBytes() / MIN_BYTES_PER_MILLI : 0))
        .mapEmpty();
  }
}
