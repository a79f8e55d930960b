package io.kintsugi.common.authorization;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class PolicyIntersectionTest {
  private static final String ALL = policy("'Effect':'Allow','Action':'s3:*','Resource':'*'");
  private static final String READS =
      policy("'Effect':'Allow','Action':['s3:GetObject'],'Resource':['arn:aws:s3:::photos/*']");

  private static String policy(String statement) {
    return ("{'Version':'2012-10-17','Statement':[{" + statement + "}]}").replace('\'', '"');
  }

  private static boolean isWithin(String policy, String limit) {
    return PolicyIntersection.allowsNoMore(List.of(policy), List.of(limit));
  }

  @Test
  void negationsAndConditionsNeverCountAsCovering() {
    for (var narrower :
        List.of(
            policy("'Effect':'Allow','Action':'s3:*','NotResource':'arn:aws:s3:::photos/a*'"),
            policy("'Effect':'Allow','NotAction':'s3:GetObject','Resource':'*'"),
            policy("'Effect':'Allow','Action':'s3:*','Resource':'arn:aws:s3:::photos/*.jpg'"),
            policy(
                "'Effect':'Allow','Action':'s3:*','Resource':'*',"
                    + "'Condition':{'Bool':{'aws:SecureTransport':'true'}}"))) {
      assertThat(isWithin(narrower, ALL)).as(narrower).isTrue();
      assertThat(isWithin(READS, narrower)).as(narrower).isFalse();
      var shared =
          PolicyIntersection.intersect(List.of(ALL), List.of(narrower), List.of()).orElseThrow();
      assertThat(isWithin(shared, narrower) && isWithin(narrower, shared)).as(narrower).isTrue();
    }
  }

  @Test
  void intersectionHasTheSharedRightsAndEveryDeny() {
    var wide = policy("'Effect':'Allow','Action':'s3:GetObject','Resource':'*'");
    var deep = policy("'Effect':'Allow','Action':'s3:*','Resource':'arn:aws:s3:::photos/*'");
    var deny = policy("'Effect':'Deny','Action':'s3:DeleteObject','Resource':'*'");
    assertThat(PolicyIntersection.intersect(List.of(wide), List.of(deep), List.of()))
        .contains(READS);
    assertThat(PolicyIntersection.intersect(List.of(deny), List.of(ALL), List.of())).contains(deny);
    assertThat(PolicyIntersection.intersect(List.of(), List.of(ALL, deny), List.of()))
        .contains(deny);
    assertThat(
            PolicyIntersection.intersect(List.of(READS), List.of(ALL, deny), List.of(wide, deny)))
        .isEmpty();
  }
}
