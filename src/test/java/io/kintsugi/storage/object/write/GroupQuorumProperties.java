package io.kintsugi.storage.object.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class GroupQuorumProperties {
  @Test
  void isMetExactlyIfEveryNodeLossLeavesEnoughShards() {
    for (long seed = 0; seed < 2_000; seed++) {
      var random = new Random(seed);
      var geometry = new ErasureGeometry(random.nextInt(1, 7), random.nextInt(1, 5));
      var origins =
          IntStream.range(0, geometry.n())
              .mapToObj(i -> new OriginRef("o" + i, "", "n" + random.nextInt(5), null))
              .toList();
      var durable = origins.stream().filter(_ -> random.nextInt(8) > 0).toList();
      boolean survives =
          IntStream.range(0, 5)
              .allMatch(lost ->
                  durable.stream().filter(origin -> !("n" + lost).equals(origin.group())).count()
                      >= geometry.k());

      var quorum = GroupQuorum.of(geometry, geometry.k() + 1, origins);

      assertThat(quorum.isMetBy(durable.stream().map(OriginRef::originId).toList()::contains))
          .as("seed %d", seed)
          .isEqualTo(survives);
    }
  }
}
