package io.kintsugi.tool.extract;

import java.util.List;

/// Counts the outcomes for an [ExtractSummary].
final class ExtractTally {
  private long objects;
  private long bytes;
  private long alreadyPresent;
  private long uncertain;
  private long notRestored;
  private long dataMissing;

  void add(IndexedVersion version, boolean wasPresent) {
    if (!version.marker()) {
      objects++;
      bytes += version.sizeBytes();
      alreadyPresent += wasPresent ? 1 : 0;
      uncertain += version.uncertain() ? 1 : 0;
    }
  }

  void add(ExtractListener.NotRestored object) {
    notRestored++;
    dataMissing += object.reason() == ExtractListener.Reason.DATA_MISSING ? 1 : 0;
  }

  ExtractSummary toSummary(List<String> journalProblems) {
    return new ExtractSummary(
        objects, bytes, alreadyPresent, uncertain, notRestored, dataMissing, journalProblems);
  }
}
