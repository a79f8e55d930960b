package io.kintsugi.s3.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.retention.RetentionRule;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LifecycleXmlTest {
  @Test
  void writtenRulesParseToSameRules() {
    long day = Duration.ofDays(1).toMillis();
    var rules =
        List.of(
            new RetentionRule("a", true, " a&b/", day, 2 * day, 3, false, 4 * day),
            new RetentionRule("b", false, "", null, null, 0, true, null));
    assertThat(LifecycleXml.parse(LifecycleXml.write(rules).toString().getBytes(UTF_8)))
        .isEqualTo(rules);
  }

  @ParameterizedTest
  @CsvSource({
    "<Filter><Tag/></Filter>, Tag is not implemented",
    "<Filter><And><Prefix/><ObjectSizeLessThan/></And></Filter>, ObjectSizeLessThan is not",
    "<Filter/><Transition/>, Transition is not implemented",
    "<Filter/><Expiration><Date/></Expiration>, Date is not implemented",
    "<Filter/><Expiration><Days>0</Days></Expiration>, Days must be a positive integer",
    "<Filter>logs/</Filter>, must not contain text",
    "<Prefix>a</Prefix><Prefix/>, must not be repeated",
    "<Expiration><Days>1</Days></Expiration>, either a Filter or a Prefix"
  })
  void refusesWhatItCannotApplyExactly(String elements, String message) {
    var document =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status>"
            + elements
            + "</Rule></LifecycleConfiguration>";
    assertThatThrownBy(() -> LifecycleXml.parse(document.getBytes(UTF_8)))
        .hasMessageContaining(message);
  }
}
