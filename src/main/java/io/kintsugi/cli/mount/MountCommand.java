package io.kintsugi.cli.mount;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.CliS3Client;
import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.config.ClientConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/// `kintsugi mount`: mounts a bucket by running rclone against the node's S3 endpoint, and unmounts
/// it on exit (B12).
@Command(
    name = "mount",
    sortOptions = false,
    mixinStandardHelpOptions = true,
    description = {
      "Mounts a regular or federated bucket until Ctrl-C.",
      "Credentials come from KINTSUGI_S3_ACCESS_KEY and KINTSUGI_S3_SECRET_KEY, then kintsugi.toml, then the development defaults."
    })
public final class MountCommand implements Callable<Integer> {
  private static final int S3_PORT = 9001;
  private static final long START_MILLIS = 30_000;
  private static final long LOOK_MILLIS = 50;
  private static final long STORE_SECONDS = 60;
  private static final long STOP_SECONDS = 20;

  @Spec private @Nullable CommandSpec spec;

  @Parameters(index = "0", paramLabel = "BUCKET")
  private String bucket = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "DIR",
      description = "An empty directory; default: mount_point in kintsugi.toml.")
  private @Nullable Path directory;

  @Option(names = "--read-only", description = "Mounts read-only (the default).")
  private boolean readOnly;

  @Option(names = "--writes", description = "Allows writing and deleting files.")
  private boolean writes;

  @Option(
      names = "--cache-dir",
      paramLabel = "DIR",
      description =
          "Directory for cached content; default: cache_dir in kintsugi.toml, or no cache.")
  private @Nullable Path cacheDir;

  @Option(
      names = "--cache-gb",
      description = "Cache size in GB; default: content_cache_gb in kintsugi.toml, or 10.")
  private @Nullable Integer cacheGb;

  @Option(
      names = "--refresh",
      defaultValue = "10s",
      description = "How long directory listings are cached; default: 10s.")
  private String refresh = "10s";

  @Option(
      names = "--allow-other",
      description = "Allows access by other users (needs user_allow_other in /etc/fuse.conf).")
  private boolean othersMaySee;

  @Option(
      names = "--s3-url",
      description = "S3 address of the node (KINTSUGI_S3_URL); default: discovered through REST.",
      defaultValue = "${env:KINTSUGI_S3_URL}")
  private @Nullable String s3Url;

  private @Nullable Path ownCache;

  private @Nullable Process started;
  private boolean ending;

  static Path plain(Path directory) {
    try {
      return directory.toRealPath();
    } catch (IOException e) {
      // A mount whose FUSE process has died cannot be resolved.
      return directory.toAbsolutePath().normalize();
    }
  }

  @Override
  public Integer call() {
    if (readOnly && writes) {
      throw new CliException("USAGE", "--read-only and --writes are mutually exclusive");
    }
    if (!refresh.matches("[1-9]\\d{0,6}(ms|s|m|h)")) {
      throw new CliException("USAGE", "invalid --refresh '" + refresh + "'; expected a duration such as 10s or 5m");
    }
    FuseTools.require();
    var settings = ClientConfig.read(System.getenv());
    var place = place(settings);
    var root = KintsugiCli.of(Objects.requireNonNull(spec));
    requireBucket(root.api());
    var endpoint = endpoint(root.api());
    new CliS3Client(endpoint, settings.s3AccessKey(), settings.s3SecretKey().reveal())
        .requireReadable(bucket);
    var gigabytes = cacheGb == null ? settings.cacheGb() : cacheGb;
    return serve(
        root,
        new RcloneOptions(
            endpoint,
            settings.s3AccessKey(),
            settings.s3SecretKey(),
            bucket,
            place,
            writes,
            othersMaySee,
            refresh,
            cache(settings),
            gigabytes));
  }

  private Path place(ClientConfig settings) {
    var named = directory == null ? settings.mountPoint() : directory;
    if (named == null) {
      throw new CliException("USAGE", "specify a directory, or set mount_point in kintsugi.toml");
    }
    var place = plain(named);
    ActiveMounts.at(place)
        .ifPresent(mount -> {
          var hint = mount.isOurs() ? "; run 'kintsugi unmount " + place + "' first" : "";
          throw new CliException("USAGE", mount.source() + " is mounted at " + place + hint);
        });
    try (var content = Files.list(place)) {
      if (content.findAny().isPresent()) {
        throw new CliException(
            "USAGE", place + " is not empty and mounting would hide its content; choose another directory");
      }
    } catch (NoSuchFileException e) {
      throw new CliException("USAGE", "directory " + place + " does not exist; create it first", e);
    } catch (NotDirectoryException e) {
      throw new CliException("USAGE", place + " is not a directory", e);
    } catch (IOException e) {
      throw new CliException("USAGE", "cannot list " + place + ": " + e.getMessage(), e);
    }
    return place;
  }

  private void requireBucket(AdminApiClient api) {
    if (find(api, "buckets") != null) {
      return;
    }
    var tree = find(api, "trees");
    if (tree == null) {
      throw new CliException(
          "NOT_FOUND",
          "bucket " + bucket + " not found; see 'kintsugi buckets' and 'kintsugi trees'");
    }
    if (writes && !tree.path("writes").asBoolean()) {
      throw new CliException("USAGE", "the federated bucket " + bucket + " is read-only");
    }
  }

  private @Nullable JsonNode find(AdminApiClient api, String kind) {
    try {
      return api.get("/api/v1/" + kind + "/" + AdminApiClient.escape(bucket));
    } catch (CliException e) {
      if (e.code().equals("NOT_FOUND")) {
        return null;
      }
      throw e;
    }
  }

  /// Defaults to the REST host and the S3 port that the node reports.
  private URI endpoint(AdminApiClient api) {
    var given = s3Url;
    if (given != null && !given.isEmpty()) {
      return new AdminApiClient(given).base();
    }
    int port = api.get("/admin/verticles").path("ports").path("s3").asInt(S3_PORT);
    var host = api.base().getHost();
    return URI.create("http://" + host + ":" + port);
  }

  private @Nullable Path cache(ClientConfig settings) {
    var named = cacheDir == null ? settings.cacheDir() : cacheDir;
    if (named != null) {
      return named.toAbsolutePath();
    }
    if (!writes) {
      return null;
    }
    try {
      // Random-access writes need a local cache; a file is uploaded when it is closed.
      var made = Files.createTempDirectory("kintsugi-mount-");
      ownCache = made;
      return made;
    } catch (IOException e) {
      throw new CliException("AMISS", "cannot create a cache directory: " + e.getMessage(), e);
    }
  }

  private int serve(KintsugiCli root, RcloneOptions rclone) {
    var place = rclone.directory();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> end(root, place), "unmount"));
    var process = start(rclone);
    try {
      long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(START_MILLIS);
      while (ActiveMounts.at(place).isEmpty()) {
        if (process.waitFor(LOOK_MILLIS, TimeUnit.MILLISECONDS)) {
          throw new CliException("AMISS", "rclone exited with code " + process.exitValue());
        }
        if (System.nanoTime() > end) {
          throw new CliException("AMISS", "mounting timed out after " + START_MILLIS + " ms");
        }
      }
      var how = writes ? "with writes" : "read-only";
      root.out().println("mounted %s at %s, %s; Ctrl-C unmounts".formatted(bucket, place, how));
      int code = process.waitFor();
      if (code != 0) {
        throw new CliException("AMISS", "rclone exited with code " + code);
      }
      return KintsugiCli.DONE;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException("INTERRUPTED", "interrupted", e);
    }
  }

  /// Synchronized with the shutdown hook, so that rclone cannot start after it has run.
  private synchronized Process start(RcloneOptions rclone) {
    if (ending) {
      throw new CliException("INTERRUPTED", "interrupted");
    }
    var builder =
        new ProcessBuilder(rclone.command())
            .redirectOutput(ProcessBuilder.Redirect.INHERIT)
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    Map<String, String> environment = builder.environment();
    environment.keySet().removeIf(RcloneOptions::isForeign);
    environment.putAll(rclone.environment());
    try {
      var process = builder.start();
      started = process;
      return process;
    } catch (IOException e) {
      throw new CliException("AMISS", "cannot start rclone: " + e.getMessage(), e);
    }
  }

  private synchronized @Nullable Process begunBeforeTheEnd() {
    ending = true;
    return started;
  }

  /// Shutdown hook. Unmounts first and lets rclone finish uploading closed files. If the mount is
  /// busy, stops rclone and unmounts lazily instead.
  private void end(KintsugiCli root, Path place) {
    var process = begunBeforeTheEnd();
    if (process != null) {
      takeAway(root, process, place);
    }
    var kept = ownCache;
    if (kept != null) {
      remove(root, new RcloneCache(kept));
    }
  }

  private static void takeAway(KintsugiCli root, Process process, Path place) {
    boolean letGo = isMounted(place) && FuseTools.unmount(place, false).isEmpty();
    try {
      if (!letGo || !process.waitFor(STORE_SECONDS, TimeUnit.SECONDS)) {
        process.getOutputStream().close();
        process.waitFor(STOP_SECONDS, TimeUnit.SECONDS);
      }
    } catch (IOException e) {
      root.err().println("kintsugi: cannot stop rclone: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (isMounted(place)) {
      var said = FuseTools.unmount(place, true);
      if (!said.isEmpty()) {
        root.err().println("kintsugi: " + place + " is still mounted: " + said);
      }
    }
  }

  private static boolean isMounted(Path place) {
    return ActiveMounts.at(place).filter(ActiveMounts.Mount::isOurs).isPresent();
  }

  /// Keeps the cache if it contains files that were not uploaded.
  private void remove(KintsugiCli root, RcloneCache cache) {
    try {
      var unstored = cache.unstored();
      if (unstored.isEmpty()) {
        cache.remove();
        return;
      }
      root.err()
          .println(
              "kintsugi: not stored: "
                  + String.join(", ", unstored)
                  + "; to store them, mount "
                  + bucket
                  + " with --writes --cache-dir "
                  + cache.directory());
    } catch (IOException | UncheckedIOException e) {
      root.err().println("kintsugi: cannot clean up " + cache.directory() + ": " + e.getMessage());
    }
  }
}
