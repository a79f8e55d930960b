package io.kintsugi.core.erasure;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class KernelSelectorTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static Process withoutVectors;
  private static Process withNarrowVectors;

  @BeforeAll
  static void startChildJvms() throws IOException {
    withNarrowVectors =
        startJvm(
            SelectionReporter.class,
            "--add-modules=jdk.incubator.vector",
            "-XX:+IgnoreUnrecognizedVMOptions",
            "-XX:UseAVX=2");
    withoutVectors = startJvm(SelectionReporter.class);
    KernelSelector.warmUpWithin(Duration.ZERO);
  }

  @AfterAll
  static void stopChildJvms() {
    withoutVectors.destroyForcibly();
    withNarrowVectors.destroyForcibly();
  }

  @Test
  void selectsSupportedKernel() {
    KernelSelector.awaitSelection(TIMEOUT);

    assertThat(KernelSelector.candidates())
        .extracting(CodingKernel::name)
        .contains(KernelSelector.activeName())
        .doesNotHaveDuplicates()
        .last()
        .isEqualTo("scalar");
  }

  @Test
  void neverSelectsIncorrectKernel() throws InterruptedException {
    assertThat(KernelSelfTest.select(List.of(new WrongKernel(), ScalarKernel.INSTANCE)))
        .isSameAs(ScalarKernel.INSTANCE);
  }

  @Test
  void usesScalarKernelWithoutVectorModule() throws Exception {
    assertThat(readOutput(withoutVectors)).isEqualTo("scalar, scalar, parity correct");
  }

  @Test
  void usesNarrowerKernelWithoutAvx512() throws Exception {
    assertThat(readOutput(withNarrowVectors))
        .startsWith("scalar, vector-")
        .doesNotContain("512")
        .endsWith(", parity correct");
  }

  /// The allocated bytes count the vector operations that ran before the JIT had optimized them.
  @Test
  void selectsWidestKernelWithLittleUnoptimizedWork() throws Exception {
    var process = startJvm(CostReporter.class, "--add-modules=jdk.incubator.vector");

    var output = readOutput(process).lines().toList();

    assertThat(output.getFirst()).isEqualTo(KernelSelector.candidates().getFirst().name());
    assertThat(Long.parseLong(output.getLast())).as("allocated MiB").isLessThan(100);
  }

  /// These are the options of a node that has a class cache.
  @Test
  void loadsVectorModuleLate() throws Exception {
    var process =
        startJvm(
            CandidateReporter.class,
            "--add-exports=java.base/jdk.internal.module=ALL-UNNAMED",
            "-Dkintsugi.loadVectorModule=true");

    assertThat(readOutput(process)).startsWith("vector-");
  }

  @Test
  void selectionWaitsForFirstCodedCell() throws Exception {
    assertThat(readOutput(startJvm(DelayReporter.class))).isEqualTo("false true");
  }

  private static Process startJvm(Class<?> main, String... flags) throws IOException {
    var command = new ArrayList<String>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.add("@bin/compiler.options");
    command.addAll(Arrays.asList(flags));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
    return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  private static String readOutput(Process process) throws IOException, InterruptedException {
    var output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).isZero();
    return output.strip();
  }

  /// Prints the name of the widest kernel.
  static final class CandidateReporter {
    private CandidateReporter() {}

    public static void main(String[] arguments) {
      System.out.println(KernelSelector.candidates().getFirst().name());
    }
  }

  /// Prints the selected kernel, and the MiB that were allocated until then.
  static final class CostReporter {
    private CostReporter() {}

    public static void main(String[] arguments) {
      KernelSelector.awaitSelection(TIMEOUT);
      var threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
      System.out.println(KernelSelector.activeName());
      System.out.println(threads.getTotalThreadAllocatedBytes() >> 20);
    }
  }

  /// Prints whether the selection has ended, before and after a cell is coded.
  static final class DelayReporter {
    private DelayReporter() {}

    public static void main(String[] arguments) throws InterruptedException {
      KernelSelector.warmUpWithin(Duration.ofDays(1));
      var selection =
          Thread.getAllStackTraces().keySet().stream()
              .filter(thread -> thread.getName().equals("erasure-warm-up"))
              .findAny()
              .orElseThrow();
      boolean endedBefore = selection.join(Duration.ofSeconds(2));
      ReedSolomonCodec.of(6, 2).encode(new byte[8][64], 0, 64);
      System.out.println(endedBefore + " " + selection.join(TIMEOUT));
    }
  }

  /// Prints the active kernel before and after selection, and whether its output is correct.
  static final class SelectionReporter {
    private SelectionReporter() {}

    public static void main(String[] arguments) {
      String atStart = KernelSelector.activeName();
      KernelSelector.awaitSelection(TIMEOUT);
      var shards = new byte[8][5000];
      for (byte[] shard : shards) {
        new Random(5).nextBytes(shard);
      }
      ReedSolomonCodec.of(6, 2).encode(shards, 64, 4900);
      byte[] parity = Arrays.copyOfRange(shards[7], 64, 4964);
      boolean correct = Arrays.equals(parity, ReferenceReedSolomon.parity(6, 1, shards, 64, 4900));
      System.out.println(
          atStart
              + ", "
              + KernelSelector.activeName()
              + ", parity "
              + (correct ? "correct" : "wrong"));
    }
  }

  /// Does nothing, so it is the fastest kernel but produces wrong output.
  private static final class WrongKernel implements CodingKernel {
    @Override
    public String name() {
      return "wrong";
    }

    @Override
    public int stepBytes() {
      return 1;
    }

    @Override
    public void sum(int count, byte[][] sources, byte[] target, int from, int to) {}

    @Override
    public void weightedSum(
        CoefficientTables weights, byte[][] sources, byte[] target, int from, int to) {}

    @Override
    public void bothSums(
        CoefficientTables weights,
        byte[][] sources,
        byte[] plain,
        byte[] weighted,
        int from,
        int to) {}
  }

  @Test
  void scalarKernelIsReplacedByLaterChoice() throws InterruptedException {
    var candidates = KernelSelector.candidates();
    var vector = candidates.getFirst();
    var choices = List.of(ScalarKernel.INSTANCE, ScalarKernel.INSTANCE, vector).iterator();
    var chosen = new ArrayList<CodingKernel>();

    KernelSelector.selectWithRetries(candidates, _ -> choices.next(), _ -> {}, chosen::add);

    assertThat(chosen).containsExactly(ScalarKernel.INSTANCE, ScalarKernel.INSTANCE, vector);
  }
}
