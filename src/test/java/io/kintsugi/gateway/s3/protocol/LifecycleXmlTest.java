package io.kintsugi.gateway.s3.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.StorageTransition;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class LifecycleXmlTest {
  @Test
  void writtenRulesParseToSameRules() {
    long day = Duration.ofDays(1).toMillis();
    var rules =
        List.of(
            new RetentionRule(
                "a", true, " a&b/", day, 2 * day, 3, false, 4 * day, null, null, false),
            new RetentionRule("plain", true, "p", day, null, 0, false, null, null, null, true),
            new RetentionRule(
                "tag",
                true,
                "",
                day,
                null,
                0,
                false,
                null,
                new RetentionFilter(Map.of("k", ""), null, null),
                null,
                false),
            new RetentionRule(
                "and",
                true,
                "p",
                null,
                null,
                0,
                false,
                null,
                new RetentionFilter(Map.of("k", "v", "l", "w"), 0L, 9L),
                Instant.EPOCH,
                false),
            new RetentionRule("b", false, "", null, null, 0, true, null, null, null, false));
    assertThat(LifecycleXml.parse(LifecycleXml.write(rules).toString().getBytes(UTF_8)).rules())
        .isEqualTo(rules);
  }

  @Test
  void ageIsNeverShownLongerThanItIsNorShortenedBySavingIt() {
    var rules =
        List.of(
            new RetentionRule(
                "a", true, "", 129_600_000L, null, 0, false, null, null, null, false));
    var minutes =
        new RetentionRule("b", true, "", 360_000L, null, 0, false, null, null, null, false);
    var shown = LifecycleXml.write(rules).toString();
    var changed = shown.replace("Enabled", "Disabled").getBytes(UTF_8);

    assertThat(LifecycleXml.write(List.of(minutes)).toString()).contains("<Days>0</Days>");
    assertThat(shown).contains("<Days>1</Days>");
    assertThat(LifecycleXml.parse(shown.getBytes(UTF_8), rules).rules()).isEqualTo(rules);
    assertThatThrownBy(() -> LifecycleXml.parse(changed, rules)).hasMessageContaining("36h");
  }

  private static LifecycleXml.Parsed parseRule(String elements) {
    var document =
        "<LifecycleConfiguration><Rule>%s<Status>Enabled</Status></Rule></LifecycleConfiguration>"
            .formatted(elements);
    return LifecycleXml.parse(document.getBytes(UTF_8));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "<Filter></Filter>",
        "<Transition><StorageClass>Cold</StorageClass></Transition>",
        "<Transition><Date>2030-01-01T00:00:00Z</Date><StorageClass>A</StorageClass><Days>0</Days></Transition>",
        "<NoncurrentVersionTransition><StorageClass>A</StorageClass></NoncurrentVersionTransition><Transition><Days>0</Days><StorageClass>B</StorageClass></Transition>",
        "<Filter><And><Prefix> a&amp;b</Prefix></And></Filter>",
        "<Filter><And><ObjectSizeGreaterThan>0</ObjectSizeGreaterThan><Prefix></Prefix></And></Filter>",
        "<Filter><And><Tag><Key>z</Key><Value></Value></Tag><Tag><Key>a</Key></Tag></And></Filter>",
        "<Expiration><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>"
      })
  void equivalentFormsReadBackAsSent(String elements) {
    var parsed = parseRule(elements);
    assertThat(LifecycleXml.write(parsed.rules(), parsed.xml()).body())
        .contains("<Rule><ID>rule-1</ID>" + elements + "<Status>");
  }

  @Test
  void transitionsSurviveWritingAndStoring() {
    var rule =
        parseRule(
                """
                <Expiration><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>
                <NoncurrentVersionTransition><NoncurrentDays>1</NoncurrentDays><StorageClass>cold</StorageClass>
                  <NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionTransition>
                <Transition><Days>0</Days><StorageClass>WARM</StorageClass></Transition>
                <Transition><Date>1970-01-01T00:00:00Z</Date><StorageClass>GLACIER</StorageClass></Transition>
                """)
            .rules()
            .getFirst();
    var policy = new RetentionPolicy(1, List.of(rule), 1, 1, 1, 1, null);

    assertThat(rule.enabled()).isTrue();
    assertThat(rule.transitions())
        .containsExactly(
            StorageTransition.ofCurrent("WARM", 0),
            new StorageTransition("GLACIER", false, 0, Instant.EPOCH, 0),
            StorageTransition.ofNoncurrent("cold", 86_400_000, 2));
    assertThat(
            LifecycleXml.parse(LifecycleXml.write(List.of(rule)).toString().getBytes(UTF_8))
                .rules())
        .containsExactly(rule);
    assertThat(StoredPolicyCodec.decodeRetentionPolicy(StoredPolicyCodec.encode(policy)))
        .isEqualTo(policy);
  }

  @Test
  void prefixBesideFilterNarrowsIt() {
    var rule =
        parseRule("<Prefix>a</Prefix><Filter><Tag><Key>k</Key></Tag></Filter>").rules().getFirst();
    assertThat(rule.prefix()).isEqualTo("a");
    assertThat(rule.filter()).isEqualTo(new RetentionFilter(Map.of("k", ""), null, null));
  }

  @Test
  void flagReadsBackInLowerCase() {
    var parsed =
        parseRule(
            "<Expiration><ExpiredObjectDeleteMarker> TRUE </ExpiredObjectDeleteMarker></Expiration>");
    assertThat(parsed.rules().getFirst().removeDeleteMarkers()).isTrue();
    assertThat(parsed.xml()).contains(">true<");
  }

  @Test
  void ruleThatExpiresNothingIsNotApplied() {
    var parsed =
        parseRule(
            "<Expiration><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>");
    assertThat(parsed.rules())
        .containsExactly(
            new RetentionRule("rule-1", false, "", null, null, 0, false, null, null, null, false));
  }

  @Test
  void numberOfVersionsToKeepNeedsNoAge() {
    var parsed =
        parseRule(
            "<NoncurrentVersionExpiration><NewerNoncurrentVersions>3</NewerNoncurrentVersions></NoncurrentVersionExpiration>");
    assertThat(parsed.rules())
        .containsExactly(
            new RetentionRule("rule-1", true, "", null, 1_000L, 3, false, null, null, null, false));
  }

  @ParameterizedTest
  @CsvSource({
    "<Filter><Tag/></Filter>, A Tag needs a Key",
    "<Filter><And><Prefix/><ObjectSizeLessThan/></And></Filter>, must be a number of bytes",
    "<Filter/><Transition/>, A Transition needs a StorageClass",
    "<Transition><Days>-1</Days></Transition>, Days must be zero or a positive integer",
    "<Transition><Days>1</Days><Date>2030-01-01T00:00:00Z</Date></Transition>, either Days or a Date",
    "<Transition><Date>2030-01-01T01:00:00Z</Date><StorageClass>a</StorageClass></Transition>, midnight UTC",
    "<NoncurrentVersionTransition><Days>1</Days></NoncurrentVersionTransition>, Days is not implemented",
    "<Filter/><Expiration><Date>2030-01-01T01:00:00Z</Date></Expiration>, midnight UTC",
    "<Filter/><Expiration><Days>1</Days><Date/></Expiration>, either Days or a Date",
    "<Filter><And><Owner/></And></Filter>, Owner is not implemented",
    "<Filter><And><Prefix/><Prefix/></And></Filter>, must not be repeated",
    "<Filter><Prefix/><Tag/></Filter>, only one element",
    "<Filter/><Expiration><Days>0</Days></Expiration>, Days must be a positive integer",
    "<Filter>logs/</Filter>, must not contain text",
    "<Prefix>a</Prefix><Prefix/>, must not be repeated",
    "<Filter><Prefix/></Filter><Prefix>a</Prefix>, inside or outside"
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
