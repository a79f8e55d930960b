package io.kintsugi.storage.tree.write;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.QuarantineFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.vertx.core.Future;

/// Quarantines and removes files that a write or delete supersedes. Content that clients never saw
/// is preserved on its origin, because it may be the only copy.
final class SupersededFileHandler {
  /// The lowest copy throughput assumed when computing timeouts.
  private static final long MIN_BYTES_PER_MILLI = 1_000;

  private SupersededFileHandler() {}

  static Future<Void> quarantine(LeaseTerm env, FileReplica copy) {
    var call = OriginFileWriteContract.QUARANTINE_FILE.at(copy.originId());
    return env.bus()
        .request(
            call,
            new QuarantineFile(copy.path(), copy.fingerprint()),
            call.timeoutMillis() + copy.fingerprint().sizeBytes() / MIN_BYTES_PER_MILLI)
        .mapEmpty();
  }

  static Future<Void> remove(LeaseTerm env, FileReplica copy, boolean quarantine) {
    var call = OriginFileWriteContract.REMOVE_FILE.at(copy.originId());
    return env.bus()
        .request(
            call,
            new RemoveFile(copy.path(), copy.fingerprint(), quarantine, env.epoch()),
            call.timeoutMillis()
                + (quarantine ? copy.fingerprint().sizeBytes() / MIN_BYTES_PER_MILLI : 0))
        .mapEmpty();
  }
}
