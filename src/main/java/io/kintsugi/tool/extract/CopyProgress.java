package io.kintsugi.tool.extract;

/// Reports how much of the selection has been copied.
final class CopyProgress {
  /// Creating a file takes about as long as copying this much.
  private static final long FILE_COST_BYTES = 64 * 1024;

  private final ExtractListener listener;
  private long totalObjects;
  private long totalBytes;
  private long doneObjects;
  private long doneBytes;

  CopyProgress(ExtractListener listener) {
    this.listener = listener;
  }

  void expect(SelectedVersion object) {
    totalObjects += object.version().marker() ? 0 : 1;
    totalBytes += object.version().sizeBytes();
  }

  void complete(SelectedVersion object) {
    doneObjects += object.version().marker() ? 0 : 1;
    doneBytes += object.version().sizeBytes();
    show(0);
  }

  /// @param currentBytes how much is done of the object that will be completed next
  void show(long currentBytes) {
    double total = Math.max(1, totalBytes + totalObjects * FILE_COST_BYTES);
    listener.onProgress(
        "Copying",
        (doneBytes + currentBytes + doneObjects * FILE_COST_BYTES) / total,
        doneObjects + " of " + totalObjects + " objects");
  }
}
