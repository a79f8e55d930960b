package io.kintsugi.contract.model;

/// The response of a request that returns no data.
public record EmptyResponse() {}
