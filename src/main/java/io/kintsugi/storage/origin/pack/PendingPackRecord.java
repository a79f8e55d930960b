package io.kintsugi.storage.origin.pack;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.vertx.core.Future;
import io.vertx.core.Promise;

/// A record that is queued for a pack, with the promise for its result.
final class PendingPackRecord {
  private final String incarnation;
  private final InlineBytes bytes;
  private final Promise<RecordWritten> result = Promise.promise();
  private boolean retried;

  PendingPackRecord(String incarnation, InlineBytes bytes) {
    this.incarnation = incarnation;
    this.bytes = bytes;
  }

  /// Returns the origin incarnation that the caller expects.
  String incarnation() {
    return incarnation;
  }

  InlineBytes bytes() {
    return bytes;
  }

  int sizeBytes() {
    return bytes.sizeBytes();
  }

  Future<RecordWritten> result() {
    return result.future();
  }

  /// Returns true only on the first call, because a record is retried at most once.
  boolean claimRetry() {
    boolean first = !retried;
    retried = true;
    return first;
  }

  void succeed(PackLocation location) {
    result.complete(new RecordWritten(location, null, null));
  }

  void fail(KintsugiException failure) {
    result.complete(failed(failure));
  }

  static RecordWritten failed(KintsugiException failure) {
    return new RecordWritten(null, failure.code().name(), failure.text());
  }
}
