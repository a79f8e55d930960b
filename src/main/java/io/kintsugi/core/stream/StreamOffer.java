package io.kintsugi.core.stream;

/// Identifies the sending end of a stream in a request. The handler receives the data with
/// [StreamTransport#accept].
///
/// @param multiplexer the bus address of the sender's multiplexer
public record StreamOffer(String multiplexer, long streamId) {
  /// Returns the sender's node.
  public String node() {
    return new StreamFrame.Address(multiplexer, streamId).node();
  }
}
