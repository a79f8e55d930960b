package io.kintsugi.common.config;

import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/// Command-line options of `kintsugi recover`: those of `serve`, plus the key and those of a
/// rebuild.
@Command(
    exitCodeListHeading = "%nExit codes:%n",
    exitCodeList = {
      "0:recovered, or nothing to recover",
      "1:not recovered",
      "2:invalid usage",
      "3:recovered, but changes are lost or objects are on missing disks"
    })
public final class RecoverOptions extends ServeOptions {
  @Option(
      names = "--key-file",
      paramLabel = "FILE",
      description =
          "Copy of the cluster key, which is installed in the data directory. Default:"
              + " KINTSUGI_CLUSTER_KEY_FILE, KINTSUGI_CLUSTER_KEY or the key in the data directory.")
  private @Nullable Path keyFile;

  @Mixin private RebuildOptions rebuild = new RebuildOptions();

  public StartRebuild rebuildRequest() {
    return rebuild.toRequest();
  }

  /// Treats the content of `--key-file` like `KINTSUGI_CLUSTER_KEY`, which a node stores.
  @Override
  public NodeConfig resolve(Map<String, String> env) {
    var effective = new HashMap<>(env);
    if (keyFile != null) {
      try {
        var key = RootPasswords.parseKey(SecretFile.read(keyFile).strip(), env);
        effective.put("KINTSUGI_CLUSTER_KEY", key.revealHex());
      } catch (IllegalArgumentException e) {
        throw new StartupException(
            "%s %s. Use a copy of the file cluster.key from the old data directory."
                .formatted(keyFile, e.getMessage()),
            e);
      }
      effective.remove("KINTSUGI_CLUSTER_KEY_FILE");
    }
    return super.resolve(effective);
  }
}
