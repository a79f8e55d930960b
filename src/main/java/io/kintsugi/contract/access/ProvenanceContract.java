package io.kintsugi.contract.access;

import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.core.bus.RpcMethod;

/// Tells the credentials that the secret of an S3 key can obtain from those that it cannot. Only
/// the latter may end retention early. See docs/design/access.md.
public final class ProvenanceContract {
  /// The credential id of the configured `USER:PASSWORD`.
  public static final String CONFIGURED_LOGIN_ID = "configured:login";

  /// The credential id of a token that `kintsugi tokens host` has printed.
  public static final String HOST_TOKEN_ID = "host:token";

  public static final RpcMethod<Creator, Provenance> GET_PROVENANCE =
      new RpcMethod<>("access.call.get-provenance.v1", Creator.class, Provenance.class);

  /// Where a caller's credential comes from.
  ///
  /// @param independent whether no secret of an S3 key can have obtained it
  /// @param node the node that has answered
  /// @param hostCommand prints an independent token, if it is run on that node's host
  public record Provenance(boolean independent, String node, String hostCommand) {}

  private ProvenanceContract() {}
}
