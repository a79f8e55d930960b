package io.kintsugi.common.sql.embedded;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.host.HostEnvironment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Runs `postgres`, `initdb` and `pg_ctl` as the given account. Secrets are never passed as
/// arguments.
///
/// @param workDir an existing working directory for the commands
record PgTools(PgBinaries binaries, Path workDir, PgOsAccount account) {
  private static final int INIT_TIMEOUT_SECONDS = 120;
  private static final int VERSION_TIMEOUT_SECONDS = 10;
  private static final int START_WAIT_SECONDS = 50;
  private static final int SLACK_SECONDS = 20;

  enum ShutdownMode {
    /// Aborts sessions and writes a checkpoint.
    FAST,
    /// Exits without a checkpoint; the next start replays the WAL.
    IMMEDIATE
  }

  /// Runs `postgres --version`, which also verifies that the account can execute the binary.
  ProcessRunner.Result version() throws IOException {
    return run(VERSION_TIMEOUT_SECONDS, "postgres", "--version");
  }

  ProcessRunner.Result init(Path directory, Path passwordFile, String user) throws IOException {
    return runWithUserName(
        Path.of("/dev/null"),
        "initdb",
        "-D",
        directory.toString(),
        "-U",
        user,
        "--auth=scram-sha-256",
        "--pwfile=" + passwordFile,
        "-E",
        "UTF8",
        "--locale=C",
        "--data-checksums");
  }

  ProcessRunner.Result start(Path directory, Path log, int port) throws IOException {
    return run(
        START_WAIT_SECONDS + SLACK_SECONDS,
        "pg_ctl",
        "-D",
        toShellPath(directory),
        "-l",
        toShellPath(log),
        "-w",
        "-t",
        Integer.toString(START_WAIT_SECONDS),
        "-o",
        PgSettings.options(port),
        "start");
  }

  /// `pg_ctl start` passes paths to a shell in double quotes, without escaping them. An absolute
  /// path is preferred because it identifies the server in a process list.
  private String toShellPath(Path path) {
    return (path.toString().matches("(?s).*[\"$`\\\\].*") ? workDir.relativize(path) : path)
        .toString();
  }

  ProcessRunner.Result stop(Path directory, ShutdownMode mode, int timeoutSeconds)
      throws IOException {
    var name = mode == ShutdownMode.FAST ? "fast" : "immediate";
    return run(
        timeoutSeconds + SLACK_SECONDS,
        "pg_ctl",
        "-D",
        directory.toString(),
        "-m",
        name,
        "-w",
        "-t",
        Integer.toString(timeoutSeconds),
        "stop");
  }

  /// Runs the statements in `script` in single-user mode, which needs no password. They are not
  /// logged.
  ProcessRunner.Result runStandalone(Path directory, Path script) throws IOException {
    return runWithUserName(
        script,
        "postgres",
        "--single",
        "-D",
        directory.toString(),
        "-c",
        "exit_on_error=on",
        "-c",
        PgSettings.SHARED_MEMORY,
        "-c",
        "log_min_error_statement=panic",
        "-c",
        "log_statement=none",
        "-c",
        "log_min_duration_statement=-1",
        "postgres");
  }

  /// Runs a program that refuses a user id without a name, such as that of `docker run --user`. For
  /// such an id, nss_wrapper supplies a name.
  private ProcessRunner.Result runWithUserName(Path input, String program, String... arguments)
      throws IOException {
    var command = new ArrayList<String>();
    var users = Files.createTempFile(workDir, PgHome.TEMP_PREFIX, ".passwd");
    try {
      if (!HostEnvironment.hasUserName()) {
        Files.writeString(
            users, "kintsugi:x:" + OwnerOnlyFiles.ownerUid(users) + ":0::/:/bin/sh\n");
        command.addAll(List.of("env", "LD_PRELOAD=libnss_wrapper.so"));
        command.add("NSS_WRAPPER_PASSWD=" + users.toAbsolutePath());
        command.add("NSS_WRAPPER_GROUP=/dev/null");
      }
      command.addAll(command(program, arguments));
      return ProcessRunner.run(command, binaries, workDir, input, INIT_TIMEOUT_SECONDS);
    } finally {
      Files.deleteIfExists(users);
    }
  }

  ProcessRunner.Result run(int timeoutSeconds, String program, String... arguments)
      throws IOException {
    return ProcessRunner.run(
        command(program, arguments), binaries, workDir, Path.of("/dev/null"), timeoutSeconds);
  }

  private List<String> command(String program, String... arguments) {
    var command = new ArrayList<>(account.commandPrefix());
    command.add(binaries.program(program).toString());
    command.addAll(List.of(arguments));
    return command;
  }
}
