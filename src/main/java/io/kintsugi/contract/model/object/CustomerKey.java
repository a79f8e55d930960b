package io.kintsugi.contract.model.object;

/// A 256-bit key that a client supplies with each request (SSE-C). It may travel on the bus, but
/// must never be stored or logged.
public record CustomerKey(String base64) {
  @Override
  public String toString() {
    return "CustomerKey[***]";
  }
}
