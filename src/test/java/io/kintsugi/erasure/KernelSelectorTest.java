package io.kintsugi.erasure;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class KernelSelectorTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);

  private static Process withoutVectors;
  private static Process withNarrowVectors;

  /// Selection takes seconds, so all JVMs run it concurrently.
  @BeforeAll
  static void startOthers() throws IOException {
    withNarrowVectors =
        freshJvm(
            "--add-modules=jdk.incubator.vector",
            "-XX:+IgnoreUnrecognizedVMOptions",
            "-XX:UseAVX=2");
    withoutVectors = freshJvm();
    KernelSelector.warmUp();
  }

  @AfterAll
  static void stopOthers() {
    withoutVectors.destroyForcibly();
    withNarrowVectors.destroyForcibly();
  }

  @Test
  void theKernelThatServesIsOneThatCanRunHere() {
    KernelSelector.awaitWarm(LIMIT);

    assertThat(KernelSelector.candidates())
        .extracting(CodingKernel::name)
        .contains(KernelSelector.active())
        .doesNotHaveDuplicates()
        .last()
        .isEqualTo("scalar");
  }

  @Test
  void aKernelWithWrongBitsNeverServes() {
    assertThat(KernelSelfTest.fastest(List.of(new WrongKernel(), ScalarKernel.INSTANCE)))
        .isSameAs(ScalarKernel.INSTANCE);
  }

  @Test
  void theScalarKernelServesWhereTheVectorModuleIsAbsent() throws Exception {
    assertThat(said(withoutVectors)).isEqualTo("scalar, scalar, parity correct");
  }

  @Test
  void aProcessThatCannotUseTheWidestVectorsUsesAnother() throws Exception {
    assertThat(said(withNarrowVectors))
        .startsWith("scalar, ")
        .doesNotContain("512")
        .endsWith(", parity correct");
  }

  private static Process freshJvm(String... flags) throws IOException {
    var command = new ArrayList<String>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(Arrays.asList(flags));
    command.addAll(
        List.of("-cp", System.getProperty("java.class.path"), FreshProcess.class.getName()));
    return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  private static String said(Process process) throws IOException, InterruptedException {
    var said = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).isZero();
    return said.strip();
  }

  /// Prints the active kernel before and after selection, and whether its output is correct.
  static final class FreshProcess {
    private FreshProcess() {}

    public static void main(String[] arguments) {
      String atStart = KernelSelector.active();
      KernelSelector.awaitWarm(LIMIT);
      var shards = new byte[8][5000];
      for (byte[] shard : shards) {
        new Random(5).nextBytes(shard);
      }
      ReedSolomonCodec.of(6, 2).encode(shards, 64, 4900);
      byte[] parity = Arrays.copyOfRange(shards[7], 64, 4964);
      boolean right = Arrays.equals(parity, SlowCode.parity(6, 1, shards, 64, 4900));
      System.out.println(
          atStart + ", " + KernelSelector.active() + ", parity " + (right ? "correct" : "wrong"));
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
}
