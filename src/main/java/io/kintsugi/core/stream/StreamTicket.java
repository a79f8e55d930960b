package io.kintsugi.core.stream;

/// Identifies the receiving end of a stream in a request. The handler sends the data with
/// [StreamTransport#connect].
///
/// @param multiplexer the bus address of the receiver's multiplexer
/// @param windowBytes the sender's initial credit
public record StreamTicket(String multiplexer, long streamId, int windowBytes) {}
