package io.kintsugi.contract.model;

/// An answer that says only that it was done.
public record EmptyResponse() {}
