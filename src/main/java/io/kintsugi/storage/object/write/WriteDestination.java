package io.kintsugi.storage.object.write;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract.Placement;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The storage class that a write goes to, and those that it tries if that one cannot take it.
final class WriteDestination {
  private final String wantedClass;
  private final List<Bucket> choices;
  private int position;

  /// @param choices the bucket as it is in each class, in the order in which they are tried
  WriteDestination(String wantedClass, List<Bucket> choices) {
    this.wantedClass = wantedClass;
    this.choices = choices;
  }

  /// Returns a destination that never overflows.
  static WriteDestination of(Bucket inClass) {
    return new WriteDestination(inClass.storageClass(), List.of(inClass));
  }

  /// Returns the bucket with the class and the layout that the write has now.
  Bucket bucket() {
    return choices.get(position);
  }

  List<Bucket> choices() {
    return choices;
  }

  boolean canOverflow() {
    return position + 1 < choices.size();
  }

  /// Requires [#canOverflow].
  void overflow() {
    position++;
  }

  /// Moves on to the next class, if there is one and the placement in this one is refused.
  boolean overflowIfRefused(ErasureLayout layout, Placement placement) {
    boolean overflows =
        canOverflow()
            && WriteLayoutDecision.decide(layout, bucket().onShortage(), placement)
                instanceof WriteLayoutDecision.Refuse;
    if (overflows) {
      overflow();
    }
    return overflows;
  }

  /// Returns the class to which the write has overflowed, or null.
  @Nullable String overflowClass() {
    return bucket().storageClass().equals(wantedClass) ? null : bucket().storageClass();
  }
}
