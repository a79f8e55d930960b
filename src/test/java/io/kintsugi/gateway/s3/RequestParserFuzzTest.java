package io.kintsugi.gateway.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.authorization.BucketPolicyFuzzTarget;
import io.kintsugi.gateway.s3.form.FormFuzzTarget;
import io.kintsugi.gateway.s3.handler.XmlFuzzTarget;
import io.kintsugi.gateway.s3.http.AwsChunkedFuzzTarget;
import io.kintsugi.testing.FuzzTarget;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Replays the seeds of the fuzz targets (F6). [RequestParserFuzzIT] mutates them.
class RequestParserFuzzTest {
  static List<Named<FuzzTarget>> targets() {
    return List.of(
        Named.of("XML", new XmlFuzzTarget()),
        Named.of("policy", new BucketPolicyFuzzTarget()),
        Named.of("form", new FormFuzzTarget()),
        Named.of("aws-chunked", new AwsChunkedFuzzTarget()));
  }

  @ParameterizedTest
  @MethodSource("targets")
  void acceptsSeedsAndSurvivesTheirTruncation(FuzzTarget target) {
    for (var seed : target.seeds()) {
      var bytes = seed.getBytes(ISO_8859_1);
      assertThat(target.accepts(bytes)).as(seed).isTrue();
      for (int length = 0; length < bytes.length; length += 11) {
        target.accepts(Arrays.copyOf(bytes, length));
      }
    }
  }
}
