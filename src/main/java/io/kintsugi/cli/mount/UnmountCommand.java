package io.kintsugi.cli.mount;

import io.kintsugi.cli.CliException;
import io.kintsugi.cli.KintsugiCli;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/// `kintsugi unmount`: unmounts a bucket, even if the `mount` process has died.
@Command(
    name = "unmount",
    mixinStandardHelpOptions = true,
    description = "Unmounts a mounted bucket.")
public final class UnmountCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Parameters(paramLabel = "DIR")
  private Path directory = Path.of("");

  @Option(names = "--lazy", description = "Detaches the mount even if it is in use.")
  private boolean lazy;

  @Override
  public Integer call() {
    var mountPoint = MountCommand.canonicalize(directory);
    var mount = ActiveMounts.find(mountPoint);
    if (mount.isEmpty() || !ActiveMounts.isKintsugi(mount.get())) {
      throw new CliException("USAGE", "no bucket is mounted at " + mountPoint);
    }
    var error = FuseTools.unmount(mountPoint, lazy);
    if (!error.isEmpty()) {
      throw new CliException(
          "FAILED", error + (lazy ? "" : "; if it is in use, retry later or use --lazy"));
    }
    KintsugiCli.of(Objects.requireNonNull(spec)).out().println("unmounted " + mountPoint);
    return KintsugiCli.EXIT_OK;
  }
}
