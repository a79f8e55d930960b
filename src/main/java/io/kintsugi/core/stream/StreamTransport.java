package io.kintsugi.core.stream;

/// Creates flow-controlled byte streams between verticles. Confined to its verticle's context.
///
/// - Push: the sender calls [#offer] and includes [ByteStreamSink#offer] in a request. The handler
///   calls [#accept].
/// - Pull: the receiver calls [#listen] and includes [ByteStreamSource#ticket] in a request. The
///   handler calls [#connect].
public interface StreamTransport {
  /// The flow-control window for shard streams.
  int SHARD_WINDOW_BYTES = 512 * 1024;

  /// The flow-control window for object streams.
  int OBJECT_WINDOW_BYTES = 2 * 1024 * 1024;

  /// A stream with a larger window is *bulk*. Between nodes it has a connection of its own, so that
  /// requests, heartbeats and small streams do not wait behind its blocks.
  int MAX_SMALL_WINDOW_BYTES = 128 * 1024;

  /// Returns the window for a stream of known length. A short one needs no further credit, and is
  /// not bulk.
  static int windowFor(long lengthBytes, int windowBytes) {
    return lengthBytes < MAX_SMALL_WINDOW_BYTES / 2 ? MAX_SMALL_WINDOW_BYTES : windowBytes;
  }

  /// The sending end of a push. It has no credit until the offer is accepted.
  ByteStreamSink offer();

  /// The receiving end of a push.
  ByteStreamSource accept(StreamOffer offer, int windowBytes);

  /// The receiving end of a pull. It fails if no sender connects within the peer timeout.
  ByteStreamSource listen(int windowBytes);

  /// The sending end of a pull.
  ByteStreamSink connect(StreamTicket ticket);
}
