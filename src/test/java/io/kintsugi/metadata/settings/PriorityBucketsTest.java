package io.kintsugi.metadata.settings;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.core.JsonCodec;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class PriorityBucketsTest {
  @Test
  void impossibleNameIsRefusedUnlessItIsAlreadyStored() {
    var stored = policy("ab");
    assertThatCode(() -> validate(policy("ab", "photos", ".blocks"), stored))
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> validate(policy("ab", "cd"), stored))
        .hasMessageContaining("'cd' is not a bucket name");
  }

  private static void validate(ScanPolicy policy, ScanPolicy previous) {
    new RuntimeSettingsValidator().validate(policy, previous).throwIfInvalid();
  }

  private static ScanPolicy policy(String... buckets) {
    var defaults = RuntimeSettingsValidator.defaults("system", Instant.EPOCH).scan();
    var json = new JsonObject(JsonCodec.encodeToString(defaults));
    return JsonCodec.decode(
        json.put("priorityBuckets", List.of(buckets)).encode(), ScanPolicy.class);
  }
}
