package io.kintsugi.common.transfer;

import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;

/// Where an [UploadReceiver] writes a body. It needs memory only while it is open.
///
/// By default a target takes its body in one piece. One that can store it in segments overrides the
/// last three methods.
public interface UploadTarget {
  /// Completes when the target is ready for the rest of the body. The caller must have reserved its
  /// memory.
  Future<Void> open();

  /// Writes data. The caller must wait for the returned future before writing more.
  Future<Void> write(Buffer bytes);

  /// Returns how much of the body is still to be written.
  long remainingBytes();

  /// Returns how much of the body can be written before the next [#suspend].
  default long bodyBytesOf(long storedBytes) {
    return remainingBytes();
  }

  /// Like [#open], but only for this many stored bytes, after which the caller must [#suspend].
  default Future<Void> openFor(long storedBytes) {
    throw new IllegalStateException("The target has no segments");
  }

  /// Completes the current segment. The target then holds no data until it is opened again.
  default Future<Void> suspend() {
    throw new IllegalStateException("The target has no segments");
  }
}
