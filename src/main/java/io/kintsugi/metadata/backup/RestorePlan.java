package io.kintsugi.metadata.backup;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.metadata.BackupContract.Refusal;
import io.kintsugi.contract.metadata.BackupContract.RestoreBackup;
import io.kintsugi.contract.metadata.BackupDifference;
import io.kintsugi.contract.metadata.BackupDifference.Action;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Collects the differences between the store and one part of a backup, with the decision on each.
///
/// A dry run and a restore build the same plan, and a setting is changed only through an entry in
/// it. What the one announces is therefore what the other does.
final class RestorePlan {
  static final String REPLICATED = "only the primary site can set it";
  static final String NEWER = "it was added since";

  private static final int MAX_NAMED = 10;

  /// A difference that has not been decided on.
  record Finding(String kind, String name, State state, String detail) {
    private BackupDifference decided(Action action, boolean widens, @Nullable String reason) {
      return new BackupDifference(kind, name, state, detail, action, widens, reason);
    }
  }

  /// Orders the steps, so that the store works after each of them if it does after the last.
  enum Phase {
    /// Brings back something that other settings may need, such as an origin.
    PROVIDE,
    CONFIGURE,
    /// Takes something out of service that the replaced settings may have needed.
    RESTRICT
  }

  /// A change that another feature makes, after the tables have been committed.
  ///
  /// @param independent whether the later steps are safe without it
  private record Step(
      Phase phase, BackupDifference difference, boolean independent, Consumer<MessageBus> call) {}

  private final RestoreBackup request;
  private final List<BackupDifference> differences = new ArrayList<>();
  private final List<Step> steps = new ArrayList<>();
  private final List<Refusal> refusals = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();

  RestorePlan(RestoreBackup request) {
    this.request = request;
  }

  RestoreBackup request() {
    return request;
  }

  void keep(Finding finding, String reason) {
    differences.add(finding.decided(Action.KEEP, false, reason));
  }

  /// Returns whether the caller must put the saved state in place, within the transaction.
  boolean restore(Finding finding, boolean widens) {
    if (widens && request.keepRestrictions()) {
      differences.add(finding.decided(Action.KEEP, true, "restrictions are kept"));
      return false;
    }
    var action = finding.state() == State.ONLY_HERE ? Action.REMOVE : Action.RESTORE;
    differences.add(finding.decided(action, widens, null));
    return true;
  }

  /// Like [#restore], for a change that `call` makes after the transaction.
  boolean restoreLater(Finding finding, boolean widens, Consumer<MessageBus> call) {
    return addStep(Phase.CONFIGURE, finding, widens, false, call);
  }

  /// Like [#restoreLater], for a change that can fail for lasting reasons, such as a broken disk.
  /// The restore then makes the other changes that do not widen access before it fails.
  boolean restoreIndependently(
      Phase phase, Finding finding, boolean widens, Consumer<MessageBus> call) {
    return addStep(phase, finding, widens, true, call);
  }

  private boolean addStep(
      Phase phase,
      Finding finding,
      boolean widens,
      boolean independent,
      Consumer<MessageBus> call) {
    boolean restores = restore(finding, widens);
    if (restores) {
      steps.add(new Step(phase, differences.getLast(), independent, call));
    }
    return restores;
  }

  /// Plans a change whose result deviates from the backup.
  void restorePartlyLater(Finding finding, String reason, Consumer<MessageBus> call) {
    differences.add(finding.decided(Action.RESTORE, false, reason));
    steps.add(new Step(Phase.CONFIGURE, differences.getLast(), false, call));
  }

  void warn(String warning) {
    warnings.add(warning);
  }

  void require(Risk risk, String consequence) {
    if (!request.accepted().contains(risk)) {
      refusals.add(new Refusal(risk, consequence));
    }
  }

  /// Ends the planning. Unless this is a dry run, it throws the refusal of the first risk that has
  /// not been accepted.
  void conclude() {
    var widening = widening();
    if (!widening.isEmpty()) {
      int unnamed = widening.size() - MAX_NAMED;
      require(
          Risk.WIDER_ACCESS,
          "The backup may allow what is not allowed now: %s%s. A dry run lists every difference."
              .formatted(
                  widening.stream().limit(MAX_NAMED).collect(Collectors.joining(", ")),
                  unnamed > 0 ? ", and " + unnamed + " more" : ""));
    }
    if (request.dryRun()) {
      return;
    }
    if (!refusals.isEmpty()) {
      throw refusals.getFirst().risk().refusal(refusals.getFirst().consequence());
    }
    if (!widening.isEmpty() && request.review() != null && !request.review().equals(review())) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "Cannot restore: access settings have changed since the dry run. Check the backup again.");
    }
  }

  private List<String> widening() {
    return differences.stream()
        .filter(each -> each.widensAccess() && each.action() != Action.KEEP)
        .map(each -> each.subject() + (each.detail().isEmpty() ? "" : " (" + each.detail() + ")"))
        .toList();
  }

  /// Returns a digest of the changes that widen access.
  String review() {
    return Digests.sha256Hex(String.join("\n", widening())).substring(0, 16);
  }

  /// Makes the changes that follow the transaction. Those that widen access come last, so that an
  /// interruption does not leave them without the restrictions of the backup.
  void runSteps(MessageBus bus) {
    var ordered = new ArrayList<>(steps);
    ordered.sort(
        Comparator.comparing((Step step) -> step.difference().widensAccess())
            .thenComparing(Step::phase));
    long total = differences.stream().filter(each -> each.action() != Action.KEEP).count();
    long done = total - ordered.size();
    var failures = new ArrayList<String>();
    KintsugiException reported = null;
    for (var step : ordered) {
      if (reported != null && step.difference().widensAccess()) {
        break;
      }
      try {
        step.call().accept(bus);
        done++;
      } catch (RuntimeException e) {
        var cause = KintsugiException.from(e);
        // Clients repeat the restore once a risk is accepted, so they must learn of it.
        reported = reported == null || Risk.refusedBy(cause) != null ? cause : reported;
        failures.add("%s (%s)".formatted(step.difference().subject(), cause.text()));
        if (!step.independent() || failures.size() == MAX_NAMED) {
          break;
        }
      }
    }
    if (reported != null) {
      throw KintsugiException.of(
              reported.code(),
              "The restore is incomplete: it made %d of %d changes and failed at %s. Run it again to make the rest."
                  .formatted(done, total, String.join(", ", failures)))
          .withDetails(reported.details())
          .withCause(reported);
    }
  }

  List<BackupDifference> differences() {
    return differences;
  }

  List<Refusal> refusals() {
    return refusals;
  }

  List<String> warnings() {
    return warnings;
  }
}
