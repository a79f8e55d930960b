package io.kintsugi.common.sql;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.Replication;
import io.kintsugi.contract.node.DatabaseContract.Standby;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests when commits count as synchronous.
class CommitModeDecisionTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          n2               | on           | true  | 0 | sync async    | SYNCHRONOUS
          ANY 2 (a, b, c)  | remote_apply | true  | 0 | quorum quorum | SYNCHRONOUS
          ''               | on           | true  | 0 | async         | ASYNCHRONOUS
          n2               | local        | true  | 0 | sync          | ASYNCHRONOUS
          n2               | off          | true  | 0 | ''            | ASYNCHRONOUS
          n2               | remote_write | true  | 0 | sync          | ASYNCHRONOUS
          n2               | on           | false | 0 | sync          | ASYNCHRONOUS
          *                | on           | true  | 0 | ''            | BLOCKED
          n2               | on           | true  | 0 | async         | BLOCKED
          n2               | on           | true  | 0 | catchup       | BLOCKED
          any 2(a, b)      | on           | true  | 0 | quorum        | BLOCKED
          2 (a, b)         | on           | true  | 0 | hidden        | BLOCKED
          n2               | on           | true  | 1 | sync          | BLOCKED
          n2               | on           | true  | 0 | hidden        | UNKNOWN
          """)
  void commitsAreSynchronousOnlyIfEverySettingAgrees(
      String names, String level, boolean fsync, int waiting, String standbys, CommitMode mode) {
    var connected =
        Stream.of(standbys.split(" ", -1))
            .filter(kind -> !kind.isEmpty())
            .map(CommitModeDecisionTest::standby)
            .toList();
    var decision =
        CommitModeDecision.of(new Replication(names, level, fsync, waiting, 0, connected), "ann");
    assertThat(decision.mode()).isEqualTo(mode);
    assertThat(decision.reason() == null).isEqualTo(mode == CommitMode.SYNCHRONOUS);
  }

  private static Standby standby(String kind) {
    return switch (kind) {
      case "hidden" -> new Standby("a", null, null, null, null);
      case "catchup" -> new Standby("a", "10.0.0.2", "catchup", "sync", 1L);
      default -> new Standby("a", "10.0.0.2", "streaming", kind, 0L);
    };
  }
}
