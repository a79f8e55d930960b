package io.kintsugi.tool.recover;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.tool.recover.DiskSurvey.Content;
import io.kintsugi.tool.recover.DiskSurvey.Disk;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class DiskSurveyTest {
  private static final String OLD = "0".repeat(16);
  private static final String NEW = "1".repeat(16);

  private static PoolMembership pool(long seq, String incarnationOfA, String... removed) {
    var member = new PoolMembership.Member("a", incarnationOfA, "/mnt/a", "a", false, null, null);
    return new PoolMembership(seq, 2, List.of(member), List.of(removed), null);
  }

  private static Disk disk(String path, String id, String incarnation, PoolMembership pool) {
    var marker = new OriginMarker("store", id, incarnation, Instant.EPOCH, false, null);
    return new Disk(path, true, new Content.Verified(marker, pool));
  }

  @Test
  void replacedDiskIsDistinguishedFromItsReplacement() {
    var survey =
        new DiskSurvey(
            List.of(disk("/new", "a", NEW, pool(9, NEW)), disk("/old", "a", OLD, pool(5, OLD))));

    assertThat(survey.findProblem("key").orElseThrow())
        .startsWith("/old is an old disk of origin a");
  }

  @Test
  void replacementIsAcceptedBesideAnOutdatedMembership() {
    var survey =
        new DiskSurvey(
            List.of(disk("/b", "b", OLD, pool(5, OLD)), disk("/new", "a", NEW, pool(5, NEW))));

    assertThat(survey.findProblem("key")).isEmpty();
  }

  @Test
  void removedDiskIsNamedButMayLeadToItsSuccessors() {
    var removed = disk("/b", "b", OLD, pool(5, OLD));
    var survey = new DiskSurvey(List.of(removed, disk("/a", "a", OLD, pool(9, OLD, "b"))));

    assertThat(survey.findProblem("key")).isEmpty();
    assertThat(survey.describe(removed)).contains("was removed from the pool");
  }

  @Test
  void diskOfClusterIsRefusedWithTheCommandsToRun() {
    var members =
        List.of(
            new PoolMembership.Member("a", OLD, "/mnt/a", "a", false, null, "n1"),
            new PoolMembership.Member("b", OLD, "/mnt/a", "b", false, null, "n2"));
    var pool = new PoolMembership(5, 2, members, List.of(), null);

    assertThat(new DiskSurvey(List.of(disk("/a", "a", OLD, pool))).findProblem("key").orElseThrow())
        .contains("a cluster of the nodes n1, n2", "kintsugi rebuild-catalog");
  }

  @Test
  void diskOfAnotherUserIsNotTakenForLost() {
    var forbidden = new Disk("/b", false, new Content.Forbidden());
    var survey = new DiskSurvey(List.of(forbidden, disk("/a", "a", OLD, pool(9, OLD))));

    assertThat(survey.findProblem("key").orElseThrow()).containsPattern("chown -R \\S+: /b$");
  }

  @Test
  void lostDiskInTheConfigurationFileOnlyCountsAsMissing() {
    var lost = new Disk("/b", false, new Content.Unusable("is empty"));

    assertThat(new DiskSurvey(List.of(lost, disk("/a", "a", OLD, pool(9, OLD)))).findProblem("key"))
        .isEmpty();
  }
}
