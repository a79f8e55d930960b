package io.kintsugi.tool.extract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpillingMapTest {
  @TempDir private Path directory;

  private record Value(String text) {}

  @Test
  void behavesLikeASortedMapAndLeavesNoFile() {
    var random = new Random(1);
    var model = new TreeMap<String, Value>();
    try (var map = new SpillingMap(directory, List.of(), 200_000)) {
      for (int i = 1; i <= 6_500; i++) {
        int number = random.nextInt(3_000);
        var key = "k" + number + "\0é".repeat(number % 100);
        assertThat(map.get(key, Value.class)).isEqualTo(model.get(key));
        var value = new Value(i + "v".repeat(random.nextInt(i % 200 == 0 ? 70_000 : 200)));
        map.put(key, value);
        model.put(key, value);
        if (i % 2_000 == 0) {
          var prefix = "k" + i / 2_000;
          map.scan(prefix).forEach(entry -> map.remove(entry.key()));
          model.keySet().removeIf(known -> known.startsWith(prefix));
          assertThat(map.containsPrefix(prefix)).isFalse();
        }
      }
      var found = map.scan("k").map(entry -> Map.entry(entry.key(), entry.value(Value.class)));
      assertThat(found.toList()).isEqualTo(List.copyOf(model.entrySet()));
      assertThat(directory).isEmptyDirectory();
    }
  }

  @Test
  void neverSpillsIntoAnOrigin() {
    try (var map = new SpillingMap(directory, List.of(new SourceDisk(directory)), 0)) {
      map.add("a");
      assertThatThrownBy(() -> map.add("b")).hasMessageContaining("within the origin");
    }
  }
}
