package io.kintsugi.federation.write;

import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.KeepFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileReplica;
import io.vertx.core.Future;

/// Files that give way to what was done to their key. What nobody was shown is kept on its origin:
/// it may be all that somebody has of it.
final class SupersededFileHandler {
  /// Bytes in a millisecond that any place copies.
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
