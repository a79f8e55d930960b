package io.kintsugi.e2e.support;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.testing.UnexpectedErrorCheck;
import io.kintsugi.tool.recover.RecoverCommand;
import io.vertx.core.json.JsonObject;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Runs a real node as a child process, with free ports and its own data directory.
///
/// For fast startup it uses a template database, and the options in the resource `node.options`
/// unless `-Dkintsugi.node=product` is set. `DemoIT` covers an unmodified start from scratch.
public final class RunningNode implements AutoCloseable, S3Gateway {
  private static final Pattern READY = Pattern.compile("^ready(?: http=(\\S+))?(?: s3=(\\S+))?$");
  private static final long START_SECONDS = 180;
  private static final int LOG_LINES = 200;
  private static final String LAUNCHER = Path.of("bin/kintsugi").toAbsolutePath().toString();
  private static final List<String> FAST_START_OPTIONS =
      List.of(
          "@" + Path.of("bin/compiler.options").toAbsolutePath(),
          "@" + Path.of("src/test/resources/node.options").toAbsolutePath(),
          "-XX:CompilerDirectivesFile="
              + Path.of("src/test/resources/jit-directives.json").toAbsolutePath());
  private static final List<String> PRODUCTION_OPTIONS =
      List.of(
          "@" + Path.of("bin/node.options").toAbsolutePath(),
          "@" + Path.of("bin/compiler.options").toAbsolutePath());

  /// Whether servers run with the production JVM options instead of those that start fastest.
  public static final boolean PRODUCTION = "product".equals(System.getProperty("kintsugi.node"));

  public static final List<String> JVM_OPTIONS =
      PRODUCTION ? PRODUCTION_OPTIONS : FAST_START_OPTIONS;

  /// With assertions, the buffer pools also overwrite each block that is released.
  public static final String ASSERTIONS = "-ea:io.kintsugi...";

  /// The nearest equivalent for nodes that `bin/kintsugi` starts. Without C2 the vector kernels
  /// never become fast, so a tiny vector size keeps the node from trying each of them.
  public static final String FAST_LAUNCHER_OPTIONS =
      ASSERTIONS + " -XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=5 -XX:MaxVectorSize=8";

  /// Keeps stopped nodes until the next start, because a failing test closes its nodes before their
  /// logs are printed.
  private static final List<RunningNode> STARTED = new CopyOnWriteArrayList<>();

  /// The default verticles except for analytics, which costs start-up time, memory and disk space.
  /// A test that needs it passes `--verticles`.
  private static final class WithoutAnalytics {
    static final Path VERTICLES = write();

    private static Path write() {
      try {
        var file = Files.createTempFile(Path.of("target").toAbsolutePath(), "verticles-", ".json");
        file.toFile().setReadable(true, false);
        file.toFile().deleteOnExit();
        return Files.writeString(file, verticlesWithoutAnalytics());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  public record ExitResult(int exitCode, List<String> lines) {}

  private final Path data;
  private final List<String> commandPrefix;
  private final List<String> flags;
  private final List<String> log = Collections.synchronizedList(new ArrayList<>());
  private CompletableFuture<String[]> ready = new CompletableFuture<>();
  private Process process;
  private String httpUrl = "";
  private volatile String s3Url = "";

  /// Keeps its connections until the next start, because tests ask for it in polling loops.
  private @Nullable NodeRestClient rest;

  private RunningNode(
      Path data, List<String> commandPrefix, List<String> flags, String... options) {
    this.data = data;
    this.commandPrefix = commandPrefix;
    this.flags = flags;
    this.process = launch(options);
  }

  public static String verticlesWithoutAnalytics() throws IOException {
    return Files.readString(Path.of("verticles.json"))
        .replaceAll(".*io.kintsugi.monitoring.analytics.*\n", "");
  }

  /// Starts a node that also caches the objects of its local origins.
  public static RunningNode startCachingAll(Path data, String... flags) throws IOException {
    var verticles = new JsonObject(verticlesWithoutAnalytics());
    verticles
        .getJsonObject("verticles")
        .getJsonObject("cache")
        .put("config", JsonObject.of("mode", "all"));
    var file = Files.createTempFile(Path.of("target").toAbsolutePath(), "verticles-", ".json");
    file.toFile().deleteOnExit();
    var options = new ArrayList<>(List.of(flags));
    options.addAll(List.of("--verticles", Files.writeString(file, verticles.encode()).toString()));
    return start(data, options.toArray(String[]::new));
  }

  /// Starts a node and waits until it is ready.
  public static RunningNode start(Path data, String... flags) {
    return start(data, List.of(), flags);
  }

  /// Starts a node through a wrapper command, such as `nsenter`.
  public static RunningNode start(Path data, List<String> commandPrefix, String... flags) {
    return start(data, commandPrefix, List.of(), flags);
  }

  /// The JVM options do not apply to restarts. With `-cp` they select another build.
  public static RunningNode start(
      Path data, List<String> commandPrefix, List<String> jvmOptions, String... flags) {
    var all = new ArrayList<>(List.of("--data", data.toString()));
    all.addAll(List.of(flags));
    if (!all.contains("--http-port")) {
      all.addAll(List.of("--http-port", "0", "--s3-port", "0"));
    }
    if (!all.contains("--postgres")) {
      installDatabase(data);
    }
    return registerAndAwait(
        new RunningNode(data, commandPrefix, all, jvmOptions.toArray(String[]::new)));
  }

  /// Starts a node on an external database without waiting for readiness.
  public static RunningNode beginStart(Path data, String postgresUri) {
    var flags =
        List.of(
            "--data",
            data.toString(),
            "--postgres",
            postgresUri,
            "--http-port",
            "0",
            "--s3-port",
            "0");
    return new RunningNode(data, List.of(), flags);
  }

  /// Starts a node that creates its own database, without waiting for readiness.
  public static RunningNode beginFirstStart(Path data, String... flags) {
    var all = new ArrayList<>(List.of(flags));
    all.addAll(List.of("--data", data.toString(), "--http-port", "0", "--s3-port", "0"));
    var node = new RunningNode(data, List.of(), all);
    STARTED.add(node);
    return node;
  }

  /// The option does not apply to restarts.
  public static RunningNode startWithJvmOption(String option, Path data) {
    installDatabase(data);
    var flags = List.of("--data", data.toString(), "--http-port", "0", "--s3-port", "0");
    return registerAndAwait(new RunningNode(data, List.of(), flags, option));
  }

  /// Starts the packaged build as a user does: with `bin/kintsugi dev`, its JVM options and all
  /// verticles. The additional option does not apply to restarts.
  public static RunningNode startWithLauncher(String jvmOption, Path data) {
    var flags = new ArrayList<>(List.of(LAUNCHER, "dev", "--data", data.toString()));
    flags.addAll(List.of("--http-port", "0", "--s3-port", "0", "--grpc-port", "0"));
    return registerAndAwait(new RunningNode(data, List.of(), flags, jvmOption));
  }

  /// Starts `bin/kintsugi server` with these `NAME=VALUE` variables.
  public static RunningNode startLikeMinio(
      Path workDirectory, List<String> variables, String... args) {
    var flags = new ArrayList<>(variables);
    flags.addAll(List.of(LAUNCHER, "server"));
    flags.addAll(List.of(args));
    return registerAndAwait(
        new RunningNode(workDirectory, List.of(), flags, FAST_LAUNCHER_OPTIONS));
  }

  /// Makes the data directory one that never had a database, so that the node waits for
  /// `rebuild-catalog`. Tests get that by removing all of `postgres`.
  public static void forgetDatabase(Path data) {
    var _ = data.resolve("postgres.state").toFile().delete();
  }

  private static void installDatabase(Path data) {
    if (Files.notExists(data.resolve("postgres"))) {
      forgetDatabase(data);
      TestPostgres.installTemplate(data);
    }
  }

  private static RunningNode registerAndAwait(RunningNode node) {
    STARTED.removeIf(previous -> !previous.isAlive());
    STARTED.add(node);
    node.awaitReady();
    return node;
  }

  /// Runs a node whose startup is expected to fail.
  public static ExitResult runExpectingFailure(Path workDirectory, String... flags)
      throws Exception {
    return runExpectingFailure(workDirectory, List.of(), flags);
  }

  public static ExitResult runExpectingFailure(
      Path workDirectory, List<String> commandPrefix, String... flags) throws Exception {
    return runToExit(workDirectory, commandPrefix, command(List.of(flags)));
  }

  /// Runs `kintsugi recover`.
  public static ExitResult recover(Path data, List<String> flags, String... jvmOptions)
      throws Exception {
    var all = new ArrayList<>(List.of("recover", "--data", data.toString()));
    all.addAll(flags);
    if (!all.contains("--postgres")) {
      installDatabase(data);
    }
    return runToExit(Files.createDirectories(data), List.of(), command(all, jvmOptions));
  }

  /// Runs `kintsugi config check`.
  public static ExitResult checkConfig(Path workDirectory, List<String> flags, String... jvmOptions)
      throws Exception {
    var command = command(flags, jvmOptions);
    command.addAll(command.indexOf("io.kintsugi.Main") + 1, List.of("config", "check"));
    return runToExit(workDirectory, List.of(), command);
  }

  /// Runs `kintsugi config check` with this node's flags.
  public ExitResult checkConfig(List<String> jvmOptions) throws Exception {
    var options = flags.stream().filter(flag -> !flag.equals("serve")).toList();
    return checkConfig(data, options, jvmOptions.toArray(String[]::new));
  }

  private static ExitResult runToExit(
      Path workDirectory, List<String> commandPrefix, List<String> command) throws Exception {
    var args = new ArrayList<>(commandPrefix);
    args.addAll(command);
    var builder = new ProcessBuilder(args).redirectErrorStream(true);
    builder.directory(workDirectory.toFile());
    isolateEnvironment(builder);
    var process = builder.start();
    var lines = new ArrayList<String>();
    try (var in = process.inputReader(StandardCharsets.UTF_8)) {
      in.lines().forEach(lines::add);
    }
    lines.forEach(new UnexpectedErrorCheck.LineScanner());
    if (!process.waitFor(START_SECONDS, TimeUnit.SECONDS)) {
      process.destroyForcibly();
      throw new AssertionError("Expected startup to fail, but the node is running: " + lines);
    }
    return new ExitResult(process.exitValue(), lines);
  }

  private static List<String> command(List<String> flags, String... jvmOptions) {
    var options = new ArrayList<>(List.of(jvmOptions));
    if (SimulatedHardware.isEnabled() || flags.contains("--cluster-address")) {
      options.addFirst(SimulatedHardware.JVM_OPTION);
    }
    var command = new ArrayList<String>();
    if (flags.contains(LAUNCHER)) {
      command.addAll(List.of("env", "KINTSUGI_NO_BUILD=1"));
      command.add("JDK_JAVA_OPTIONS=" + ASSERTIONS + " " + String.join(" ", options));
      command.addAll(flags);
      return command;
    }
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(JVM_OPTIONS);
    command.addAll(List.of("-Xmx512m", "-XX:+ExitOnOutOfMemoryError"));
    command.addAll(options);
    command.addAll(
        List.of(
            ASSERTIONS,
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow"));
    if (!command.contains("-cp")) {
      command.addAll(NodeClassPath.jvmArgs());
    }
    command.add(flags.contains("recover") ? RecoverCommand.class.getName() : "io.kintsugi.Main");
    if (flags.contains("serve")) {
      command.add("serve");
    }
    if (!flags.contains("--verticles")) {
      command.addAll(List.of("--verticles", WithoutAnalytics.VERTICLES.toString()));
    }
    flags.stream().filter(flag -> !flag.matches("serve|recover")).forEach(command::add);
    return command;
  }

  /// Removes inherited settings and ties the node's lifetime to this JVM.
  private static void isolateEnvironment(ProcessBuilder builder) {
    builder.environment().keySet().removeIf(name -> name.startsWith("KINTSUGI_"));
    builder.environment().put("KINTSUGI_PARENT", Long.toString(ProcessHandle.current().pid()));
    // Tests put small disks beside plain directories on purpose.
    builder.environment().put("KINTSUGI_ACCEPT_RISK", "unmounted-disk");
  }

  private Process launch(String... options) {
    if (Files.notExists(data.resolve("postgres"))) {
      forgetDatabase(data);
    }
    try {
      Files.createDirectories(data);
      var args = new ArrayList<>(commandPrefix);
      args.addAll(command(flags, options));
      var builder = new ProcessBuilder(args).redirectErrorStream(true);
      builder.directory(data.toFile());
      isolateEnvironment(builder);
      var started = builder.start();
      ready = new CompletableFuture<>();
      var readyFuture = ready;
      Thread.ofPlatform().daemon().start(() -> readOutput(started, readyFuture));
      return started;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void readOutput(Process child, CompletableFuture<String[]> readyFuture) {
    var errors = new UnexpectedErrorCheck.LineScanner();
    try (var in =
        new BufferedReader(new InputStreamReader(child.getInputStream(), StandardCharsets.UTF_8))) {
      for (var line = in.readLine(); line != null; line = in.readLine()) {
        log.add(line);
        errors.accept(line);
        var match = READY.matcher(line);
        if (match.find()) {
          readyFuture.complete(
              new String[] {
                Objects.toString(match.group(1), ""), Objects.toString(match.group(2), "")
              });
        }
      }
    } catch (IOException e) {
      // Expected when the process is killed.
      log.add("(log ended: " + e.getMessage() + ")");
    }
    readyFuture.completeExceptionally(new IOException("The node exited before it was ready"));
  }

  public void awaitReady() {
    try {
      useUrls(ready.get(START_SECONDS, TimeUnit.SECONDS));
    } catch (ExecutionException | TimeoutException | InterruptedException e) {
      close();
      throw new AssertionError("The node did not become ready:\n" + logTail(), e);
    }
  }

  private synchronized void useUrls(String[] urls) {
    httpUrl = urls[0];
    s3Url = urls[1];
    rest = null;
  }

  public Path data() {
    return data;
  }

  public String httpUrl() {
    return httpUrl;
  }

  @Override
  public String name() {
    return data.getFileName().toString();
  }

  @Override
  public String s3Url() {
    return s3Url;
  }

  boolean hasRest() {
    return !httpUrl.isEmpty();
  }

  public synchronized NodeRestClient rest() {
    if (rest == null) {
      rest = new NodeRestClient(httpUrl);
    }
    return rest;
  }

  public void killJvm() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }

  public void killJvmAndPostgres() throws IOException, InterruptedException {
    var postgres = postgres();
    process.destroyForcibly();
    postgres.destroyForcibly();
    process.waitFor();
    postgres.onExit().join();
  }

  /// Kills PostgreSQL and waits for its children, which keep writing until they exit.
  public void killPostgres() throws IOException {
    var postgres = postgres();
    var ends =
        Stream.concat(Stream.of(postgres), postgres.descendants())
            .map(ProcessHandle::onExit)
            .toList();
    postgres.destroyForcibly();
    ends.forEach(CompletableFuture::join);
  }

  /// Suspends the process with SIGSTOP.
  public void freeze() throws IOException, InterruptedException {
    signal("STOP");
  }

  public void thaw() throws IOException, InterruptedException {
    signal("CONT");
  }

  public void signal(String name) throws IOException, InterruptedException {
    new ProcessBuilder("kill", "-" + name, Long.toString(process.pid())).start().waitFor();
  }

  public ProcessHandle jvm() {
    return process.toHandle();
  }

  public ProcessHandle postgres() throws IOException {
    var file = data.resolve("postgres/data/postmaster.pid");
    long pid = Long.parseLong(Files.readAllLines(file).getFirst().strip());
    return ProcessHandle.of(pid)
        .orElseThrow(() -> new AssertionError("PostgreSQL is not running: " + pid));
  }

  /// Sends SIGTERM and returns how long the shutdown took.
  public Duration terminate() throws InterruptedException {
    long startNanos = System.nanoTime();
    // `Process.destroy` would also close the output pipe, which the node still writes to.
    process.toHandle().destroy();
    if (!process.waitFor(START_SECONDS, TimeUnit.SECONDS)) {
      throw new AssertionError("The node did not stop:\n" + logTail());
    }
    return Duration.ofNanos(System.nanoTime() - startNanos);
  }

  public int exitCode() {
    return process.exitValue();
  }

  /// Restarts on the same data directory, with new ports.
  public void restart() {
    restartWithJvmOptions(List.of());
  }

  public void restartWithJvmOptions(List<String> options) {
    process = launch(options.toArray(String[]::new));
    awaitReady();
  }

  /// Restarts without waiting for readiness.
  public void beginRestart() {
    beginRestartWithJvmOptions(List.of());
  }

  public void beginRestartWithJvmOptions(List<String> options) {
    process = launch(options.toArray(String[]::new));
  }

  /// Restarts with a crash point armed. Returns false if the node crashed during startup.
  public boolean restartWithCrashPoint(String point) throws Exception {
    process = launch("-D" + CrashPoint.PROPERTY + "=" + point);
    try {
      useUrls(ready.get(START_SECONDS, TimeUnit.SECONDS));
      return true;
    } catch (ExecutionException e) {
      return false;
    }
  }

  /// Returns the files under `directory` that the node has open.
  public List<Path> openFiles(Path directory) throws IOException {
    var open = new ArrayList<Path>();
    try (var descriptors = Files.list(Path.of("/proc/" + process.pid() + "/fd"))) {
      for (var descriptor : (Iterable<Path>) descriptors::iterator) {
        // The descriptor may have been closed since the listing.
        var target = Files.exists(descriptor) ? Files.readSymbolicLink(descriptor) : descriptor;
        if (target.startsWith(directory)) {
          open.add(target);
        }
      }
    } catch (NoSuchFileException e) {
      return openFiles(directory);
    }
    return open;
  }

  /// Changes the soft limit on the open files of the running JVM.
  public void limitDescriptors(long count) throws Exception {
    new CommandRunner(data)
        .runChecked("prlimit", "--pid=" + process.pid(), "--nofile=" + count + ":");
  }

  public int descriptors() throws IOException {
    try (var descriptors = Files.list(Path.of("/proc/" + process.pid() + "/fd"))) {
      return (int) descriptors.count();
    }
  }

  public String jcmd(String request) throws Exception {
    var jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    return new CommandRunner(data).runChecked(jcmd, Long.toString(process.pid()), request);
  }

  /// Returns the live instance counts of Kintsugi classes, each terminated by a semicolon.
  public String classHistogram() throws Exception {
    return jcmd("GC.class_histogram")
        .lines()
        .filter(line -> line.contains("io.kintsugi."))
        .map(line -> line.strip() + ";")
        .collect(Collectors.joining());
  }

  /// Returns the used heap after a full GC.
  public long heapBytes() throws Exception {
    jcmd("GC.run");
    var output = jcmd("GC.heap_info");
    var used = Pattern.compile("total.* used ([0-9]+)K").matcher(output);
    if (!used.find()) {
      throw new AssertionError("Cannot parse heap usage from: " + output);
    }
    // The serial collector reports each generation separately.
    return used.reset().results().mapToLong(match -> Long.parseLong(match.group(1))).sum() * 1024;
  }

  public boolean isAlive() {
    return process.isAlive();
  }

  /// Returns false if the process is still running after the timeout.
  public boolean awaitExit(Duration timeout) throws InterruptedException {
    return process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }

  /// Sends SIGTERM without waiting.
  public void requestStop() {
    process.destroy();
  }

  /// Returns everything that the node has written, across restarts.
  public List<String> outputLines() {
    return List.copyOf(log);
  }

  public String logTail() {
    synchronized (log) {
      return String.join("\n", log.subList(Math.max(0, log.size() - LOG_LINES), log.size()));
    }
  }

  static String allLogTails() {
    return String.join("\n\n", STARTED.stream().map(RunningNode::logTail).toList());
  }

  /// Stops the node and its PostgreSQL, forcibly if necessary.
  @Override
  public void close() {
    process.destroy();
    try {
      if (!process.waitFor(20, TimeUnit.SECONDS)) {
        process.destroyForcibly().waitFor();
      }
      if (Files.exists(data.resolve("postgres/data/postmaster.pid"))) {
        postgres().destroy();
      }
    } catch (IOException | AssertionError e) {
      log.add("(PostgreSQL had ended: " + e.getMessage() + ")");
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }
}
