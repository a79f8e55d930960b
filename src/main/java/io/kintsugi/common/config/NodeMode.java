package io.kintsugi.common.config;

/// The command that started the node, which determines its security defaults.
public enum NodeMode {
  /// Listens on loopback without TLS, accepts the well-known S3 keys and trusts local callers.
  DEV,

  /// Listens on all addresses with TLS and requires credentials.
  SERVE
}
