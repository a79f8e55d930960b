package io.kintsugi.metadata.access;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.metadata.access.LdapUserRepository.StoredPerson;
import io.kintsugi.metadata.access.ldap.LdapAccountState;
import io.kintsugi.metadata.access.ldap.LdapClient;
import io.kintsugi.metadata.access.ldap.LdapPerson;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Asks the directory regularly about everybody who may have a session or key, and tells which
/// groups they are in now.
///
/// Only an entry that says so ends sessions for good. A person who cannot be found is refused until
/// the same id is found again, and a directory that does not respond changes nothing. Every node
/// checks, so that each reports whether it can reach the directory. Confined to one event loop.
final class LdapFollower {
  /// The local groups of a person.
  ///
  /// @param unverified those whose directory group cannot be read, so that anybody may be in them
  record PresentGroups(List<String> confirmed, List<String> unverified) {}

  private static final Logger LOG = LoggerFactory.getLogger(LdapFollower.class);
  private static final int MAX_NAME_CHARS = 64;

  private final LdapUserRepository people;
  private final @Nullable LdapClient client;
  private final PeriodicJob job;
  private List<String> missingTableKeys = List.of();

  /// The client is null if no directory is configured. The job then exists, but never runs.
  LdapFollower(RuntimeEnvironment env, LdapUserRepository people, @Nullable LdapClient client) {
    this.people = people;
    this.client = client;
    job =
        new PeriodicJob(
            env,
            TaskKind.LDAP_CHECK,
            () -> client == null ? Future.succeededFuture() : check(client));
    if (client != null) {
      job.every(Duration.ofMillis(client.settings().checkIntervalMillis()))
          .firstAfter(Duration.ofMillis(1));
    }
  }

  void start() {
    job.start();
  }

  /// Returns nothing unless the directory last said that the person is active.
  Future<Optional<PresentGroups>> groupsOf(String id) {
    if (client == null) {
      return Future.succeededFuture(Optional.empty());
    }
    var settings = client.settings();
    return people
        .find(id)
        .map(found ->
            found
                .filter(person -> person.state() == LdapAccountState.ACTIVE)
                .map(person ->
                    new PresentGroups(
                        settings.localGroupsOf(person.tableKeys()),
                        settings.localGroupsOf(missingTableKeys))));
  }

  private Future<?> check(LdapClient directory) {
    return directory
        .survey()
        .compose(survey -> {
          missingTableKeys = survey.missingTableKeys();
          return PagingLoop.<String, List<StoredPerson>>forEach(
                  people::listAfter,
                  page -> page.size() < LdapUserRepository.PAGE_SIZE ? null : page.getLast().id(),
                  page -> page.isEmpty() ? Future.succeededFuture() : checkPage(directory, page))
              .compose(_ -> PeriodicJob.outcome(survey.problem()));
        });
  }

  private Future<?> checkPage(LdapClient directory, List<StoredPerson> page) {
    return directory
        .describe(page.stream().map(StoredPerson::id).toList())
        .compose(present -> {
          job.monitor().recordProgress();
          var changed =
              IntStream.range(0, page.size())
                  .filter(i -> !page.get(i).agreesWith(present.get(i)))
                  .mapToObj(present::get)
                  .toList();
          return changed.isEmpty()
              ? Future.<Void>succeededFuture()
              : people.journal().write(() -> SequentialFutures.forEach(changed, this::update));
        });
  }

  private Future<?> update(LdapPerson person) {
    var change =
        "name=%s state=%s mapped_groups=%d"
            .formatted(escapedNameOf(person), person.state().label(), person.tableKeys().size());
    return people
        .update(person, change)
        .onSuccess(_ -> LOG.info("LDAP user has changed user={} {}", person.id(), change));
  }

  /// Returns the account name in a form that cannot forge a field of a log line or audit entry.
  static String escapedNameOf(LdapPerson person) {
    return SigV4.uriEncode(UntrustedText.truncate(person.name(), MAX_NAME_CHARS), false)
        .replace("%40", "@");
  }
}
