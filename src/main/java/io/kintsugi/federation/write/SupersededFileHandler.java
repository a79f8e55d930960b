package io.kintsugi.federation.write;

import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.KeepFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileReplica;
import io.vertx.core.Future;

/// Backs up and removes files that a write or delete supersedes. Content that clients never saw is
/// preserved on its origin, because it may be the only copy.
final class SupersededFileHandler {
  /// The lowest copy throughput assumed when computing timeouts.
  private static final long SLOWEST = 1_000;

  private SupersededFileHandler() {}

  static Future<Void> keep(RuntimeEnvironment env, FileReplica copy) {
    var call = OriginFileWriteContract.KEEP_FILE.at(copy.source().originId());
    return env.bus()
        .request(
            call,
            new KeepFile(copy.path(), copy.stamp()),
            call.timeoutMillis() + copy.stamp().sizeBytes() / SLOWEST)
        .mapEmpty();
  }

  static Future<Void> remove(RuntimeEnvironment env, FileReplica copy, boolean keep) {
    var call = OriginFileWriteContract.REMOVE_FILE.at(copy.source().originId());
    return env.bus()
        .request(
            call,
            new RemoveFile(copy.path(), copy.stamp(), keep),
            call.timeoutMillis() + (keep ? copy.stamp().sizeBytes() / SLOWEST : 0))
        .mapEmpty();
  }
}
