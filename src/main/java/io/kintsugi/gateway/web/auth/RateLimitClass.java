package io.kintsugi.gateway.web.auth;

import io.kintsugi.contract.model.LabeledEnum;

/// A group of API calls that share one request limit per token and node.
public enum RateLimitClass implements LabeledEnum {
  /// Administration and monitoring.
  ADMIN(6_000),
  /// Submitting and querying metrics on a control node.
  CONTROL(1_000),
  /// Calls to an analytics worker.
  WORKER(5_000);

  private final int defaultPerMinute;

  RateLimitClass(int defaultPerMinute) {
    this.defaultPerMinute = defaultPerMinute;
  }

  public int defaultPerMinute() {
    return defaultPerMinute;
  }
}
