package io.kintsugi.metadata.backup;

import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.metadata.BackupContract.ClusterKeyState;
import io.kintsugi.contract.metadata.BackupContract.ConfirmKeyCopy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.ClusterKey;
import io.vertx.core.Future;
import java.util.HexFormat;

/// Remembers whether an operator has confirmed that a copy of the cluster key exists. The
/// confirmation is a journaled policy row that is named after the key's id.
final class KeyCopyRegister {
  private final RuntimeEnvironment env;
  private final String file;
  private final String keyId;
  private final String rowName;

  KeyCopyRegister(RuntimeEnvironment env, String file, ClusterKey key) {
    this.env = env;
    this.file = file;
    keyId = HexFormat.of().toHexDigits(key.keyId());
    rowName = "key-copy/" + keyId;
  }

  Future<ClusterKeyState> get() {
    return env.bus()
        .request(CatalogPolicyContract.LIST_POLICY_ROWS, new ListPolicyRows())
        .map(policies ->
            state(policies.rows().stream().anyMatch(row -> row.name().equals(rowName))));
  }

  Future<ClusterKeyState> confirm(ConfirmKeyCopy request) {
    if (request.keyId() != null && !request.keyId().equals(keyId)) {
      throw KintsugiException.of(
          FailureCode.CONFLICT,
          "The copy is not this store's cluster key, whose id is %s. Copy %s again."
              .formatted(keyId, file));
    }
    return env.bus()
        .request(CatalogPolicyContract.SAVE_POLICY_ROW, new SavePolicyRow(rowName, "{}", 0))
        .map(state(true));
  }

  private ClusterKeyState state(boolean confirmed) {
    return new ClusterKeyState(keyId, env.node(), file, confirmed);
  }
}
