package io.kintsugi.storage.tree.read;

import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.tree.TreeContract.ReadEntry;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import org.jspecify.annotations.Nullable;

/// A read request whose stream is connected.
///
/// @param caller whose turn the download takes when it has to wait for memory
public record TreeDownload(
    String key, ByteRange range, ByteStreamSink sink, @Nullable String caller) {
  /// Connects before the lookup. The ticket could otherwise expire while the read waits for slow
  /// origins, for a file to be hashed and for memory.
  public static TreeDownload connect(RuntimeEnvironment env, ReadEntry request) {
    return new TreeDownload(
        request.key(), request.range(), env.streams().connect(request.into()), request.caller());
  }
}
