package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.IdentityContract.Group;
import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.contract.access.LdapContract.LdapStepResult;
import io.kintsugi.contract.access.LdapContract.LdapTestReport;
import io.kintsugi.contract.access.LdapContract.TestLdap;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.access.ldap.LdapClient;
import io.kintsugi.metadata.access.ldap.LdapClient.ProbeResult;
import io.kintsugi.metadata.access.ldap.LdapPerson;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Tests the LDAP settings of this node: the steps in the directory, then the local groups. One
/// test runs at a time, so tests never take the thread of the sign-ins.
final class LdapTestHandler {
  private final String node;
  private final @Nullable LdapClient client;
  private final IdentityRepository identities;
  private boolean running;

  /// The client is null if no directory is configured.
  LdapTestHandler(String node, @Nullable LdapClient client, IdentityRepository identities) {
    this.node = node;
    this.client = client;
    this.identities = identities;
  }

  Future<LdapTestReport> test(TestLdap request) {
    var directory = LdapLoginHandler.require(client);
    var name =
        request.name() == null ? null : LdapLoginHandler.withoutPrefix(request.name().strip());
    if (name == null ? request.password() != null : !LdapLoginHandler.isPossibleName(name)) {
      throw AccessValidator.invalid("user", "must be the name with which a person signs in");
    }
    if (running) {
      throw KintsugiException.of(
          FailureCode.RATE_LIMIT_EXCEEDED, "Another test of the directory is running. Try again.");
    }
    running = true;
    return directory
        .probe(name, request.password())
        .andThen(_ -> running = false)
        .compose(probe ->
            probe.steps().getLast().passed()
                ? identities
                    .listGroups()
                    .map(list -> withLocalSteps(probe, directory.settings(), list.groups()))
                : Future.succeededFuture(probe.steps()))
        .map(steps -> new LdapTestReport(node, steps));
  }

  private static List<LdapStepResult> withLocalSteps(
      ProbeResult probe, LdapSettings settings, List<Group> groups) {
    var steps = new ArrayList<>(probe.steps());
    steps.add(testTable(settings, groups));
    var person = probe.person();
    if (person != null && steps.getLast().passed()) {
      steps.add(testRights(person, settings, groups));
    }
    return steps;
  }

  private static LdapStepResult testTable(LdapSettings settings, List<Group> groups) {
    var mapped = settings.localGroupsOf(List.copyOf(settings.groups().keySet()));
    var missing = new ArrayList<>(mapped);
    missing.removeAll(groups.stream().map(Group::name).toList());
    if (mapped.isEmpty()) {
      return new LdapStepResult(
          LdapStep.GROUP_TABLE, false, "[ldap.groups] is empty, so nobody can sign in.");
    }
    return new LdapStepResult(
        LdapStep.GROUP_TABLE,
        missing.isEmpty(),
        missing.isEmpty()
            ? "Maps to " + String.join(", ", mapped)
            : "[ldap.groups] maps to groups that do not exist here: " + String.join(", ", missing));
  }

  private static LdapStepResult testRights(
      LdapPerson person, LdapSettings settings, List<Group> groups) {
    var names = settings.localGroupsOf(person.tableKeys());
    boolean hasRights =
        groups.stream()
            .filter(group -> names.contains(group.name()) && !group.disabled())
            .anyMatch(group -> !group.policies().isEmpty() || !group.permissions().isEmpty());
    return new LdapStepResult(
        LdapStep.RIGHTS,
        hasRights,
        hasRights
            ? "Those of " + String.join(", ", names)
            : "[ldap.groups] gives this person no enabled group with a policy or permission.");
  }
}
