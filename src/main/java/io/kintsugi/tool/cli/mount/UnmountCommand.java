package io.kintsugi.tool.cli.mount;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi unmount`: unmounts a bucket, even if the `mount` process has died.
@Command(name = "unmount", description = "Unmounts a mounted bucket.")
public final class UnmountCommand extends Subcommand implements Callable<Integer> {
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
    return printMessage(
        AdminApiClient.object().put("directory", mountPoint.toString()), "unmounted " + mountPoint);
  }
}
