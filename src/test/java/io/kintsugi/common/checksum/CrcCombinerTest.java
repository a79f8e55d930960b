package io.kintsugi.common.checksum;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import java.math.BigInteger;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CrcCombinerTest {
  @ParameterizedTest
  @EnumSource(names = {"CRC32", "CRC32C", "CRC64NVME"})
  void equalsCrcOfConcatenation(ChecksumAlgorithm algorithm) {
    var random = new Random(1);
    var whole = RunningChecksum.of(algorithm);
    var combiner = new CrcCombiner(algorithm);
    for (int length : new int[] {0, 1, 7, 7, 0, 65_537, 1000, 1000, 3}) {
      var bytes = new byte[length];
      random.nextBytes(bytes);
      var piece = RunningChecksum.of(algorithm);
      piece.update(bytes, 0, length);
      whole.update(bytes, 0, length);
      combiner.append(new BigInteger(1, piece.value()).longValue(), length);
    }
    assertThat(combiner.value()).isEqualTo(new BigInteger(1, whole.value()).longValue());
  }
}
