package io.kintsugi.core.stream;

/// A place where bytes are awaited, named in a question: the answerer sends them with
/// [StreamTransport#connect].
///
/// @param hub address of the receiver's hub
/// @param stream number of the stream there
/// @param windowBytes credit to start with
public record StreamTicket(String hub, long stream, int windowBytes) {}
