package io.kintsugi.storage.driver;

/// A key that a server has presented and that the operator may choose to trust.
///
/// @param knownHostsLine trusts the key if it is stored as the credential `host_keys`
public record UntrustedHostKey(String fingerprint, String knownHostsLine) {}
