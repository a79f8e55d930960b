package io.kintsugi.gateway.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.testing.FuzzTarget;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Fuzzes each request parser with Jazzer for `kintsugi.fuzzSeconds` (F6). A failing input is
/// printed in Base64 and saved in `target/fuzz`.
@Tag("long")
class RequestParserFuzzIT {
  private static final int SECONDS = Integer.getInteger("kintsugi.fuzzSeconds", 30);
  private static final Pattern COVERAGE = Pattern.compile("\\bcov: (\\d+)");

  /// The entry points that Jazzer calls in the child process.
  public static final class JazzerEntry {
    private static @Nullable FuzzTarget target;

    private JazzerEntry() {}

    public static void fuzzerInitialize(String[] args) throws ReflectiveOperationException {
      target = Class.forName(args[0]).asSubclass(FuzzTarget.class).getConstructor().newInstance();
    }

    public static void fuzzerTestOneInput(byte[] input) {
      requireNonNull(target).accepts(input);
    }
  }

  @ParameterizedTest
  @MethodSource("io.kintsugi.gateway.s3.RequestParserFuzzTest#targets")
  void findsNoDefect(FuzzTarget target, @TempDir Path corpus) throws Exception {
    var seeds = target.seeds();
    for (int i = 0; i < seeds.size(); i++) {
      Files.writeString(corpus.resolve("seed-" + i), seeds.get(i), ISO_8859_1);
    }
    var directory = Files.createDirectories(Path.of("target", "fuzz"));
    var log = directory.resolve(target.getClass().getSimpleName() + ".log");
    var process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx512m",
                "-XX:+UseSerialGC",
                "-XX:+EnableDynamicAgentLoading",
                "-XX:-OmitStackTraceInFastThrow",
                "--enable-native-access=ALL-UNNAMED",
                "-cp",
                System.getProperty("java.class.path"),
                "com.code_intelligence.jazzer.Jazzer",
                "--target_class=" + JazzerEntry.class.getName(),
                "--target_args=" + target.getClass().getName(),
                "--instrumentation_includes=io.kintsugi.**",
                "--custom_hook_includes=io.kintsugi.**",
                "-max_total_time=" + SECONDS,
                "-max_len=4096",
                "-timeout=20",
                corpus.toString())
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      assertThat(process.waitFor(SECONDS + 300L, TimeUnit.SECONDS)).isTrue();
    } finally {
      process.destroyForcibly();
    }
    var output = Files.readString(log, ISO_8859_1);
    var tail = output.substring(Math.max(0, output.length() - 6000));
    assertThat(process.exitValue()).as(tail).isZero();
    assertThat(output.contains("Failed to instrument")).as("see %s", log).isFalse();
    var coverage =
        COVERAGE.matcher(output).results().map(m -> Integer.valueOf(m.group(1))).toList();
    assertThat(coverage.getLast())
        .as("the fuzzer sees the coverage grow beyond that of the seeds")
        .isGreaterThan(coverage.getFirst());
  }
}
