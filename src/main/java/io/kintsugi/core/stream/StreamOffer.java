package io.kintsugi.core.stream;

/// Bytes that a sender holds ready, named in a question: the answerer takes them with
/// [StreamTransport#accept].
///
/// @param hub address of the sender's hub
/// @param stream number of the stream there
public record StreamOffer(String hub, long stream) {}
