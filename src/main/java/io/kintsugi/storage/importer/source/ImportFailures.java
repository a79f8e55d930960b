package io.kintsugi.storage.importer.source;

import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// Creates and classifies the failures of a pass.
///
/// A failure with an issue code concerns one bucket or version, and the pass continues without it.
/// Any other ends the attempt: a retryable one until the next attempt, the rest until an operator
/// resumes the import.
@Pure
public final class ImportFailures {
  private static final String ISSUE = "issue";

  private ImportFailures() {}

  public static KintsugiException issue(ImportIssueCode code, String message) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, message, ISSUE, code.label());
  }

  /// Becomes an issue if it persists although the source is otherwise working.
  public static KintsugiException retryable(ImportIssueCode code, String message) {
    return KintsugiException.of(FailureCode.UNAVAILABLE, message, ISSUE, code.label());
  }

  /// Returns null unless the failure is confined to the item that was being imported.
  public static @Nullable ImportIssueCode issueOf(KintsugiException failure) {
    var label = failure.detail(ISSUE);
    if (label != null) {
      return LabeledEnum.parse(ImportIssueCode.class, label);
    }
    return switch (failure.code()) {
      case INVALID_REQUEST, VALIDATION_ERROR -> ImportIssueCode.REFUSED;
      case FORBIDDEN -> ImportIssueCode.CONFLICT;
      case CORRUPT -> ImportIssueCode.DIFFERENT;
      default -> null;
    };
  }

  public static boolean isMissing(Throwable cause) {
    return KintsugiException.from(cause).is(FailureCode.NOT_FOUND);
  }

  /// Returns whether a key is no longer in the state that its plan was made for.
  public static boolean isOutdatedPlan(KintsugiException failure) {
    return failure.is(FailureCode.PRECONDITION_FAILED)
        || (failure.is(FailureCode.NOT_FOUND) && !failure.is(FailureReason.BUCKET));
  }
}
