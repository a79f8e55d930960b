package io.kintsugi.storage.object.write;

import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BlockBufferPool;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Splits the incoming data of a segment into stripes.
final class StripeFiller {
  private final StripeLayout stripeLayout;
  private int stripeIndex;
  private int filledBytes;
  private @Nullable StripeBuffer current;

  StripeFiller(StripeLayout stripeLayout) {
    this.stripeLayout = stripeLayout;
  }

  /// Consumes bytes up to the end of the current stripe and returns their number, or 0 if the
  /// segment is full.
  int append(Buffer bytes, int from) {
    if (stripeIndex == stripeLayout.stripes()) {
      return 0;
    }
    var stripe = current == null ? allocateStripe() : current;
    int total =
        Math.min(bytes.length() - from, stripeLayout.stripeBytes(stripeIndex) - filledBytes);
    for (int copied = 0; copied < total; ) {
      int cell = filledBytes / stripe.cellBytes();
      int cellOffset = filledBytes % stripe.cellBytes();
      int length = Math.min(total - copied, stripe.cellBytes() - cellOffset);
      int start = from + copied;
      bytes.getBytes(
          start,
          start + length,
          stripe.blocks()[cell],
          StripeLayout.BLOCK_HEADER_BYTES + cellOffset);
      copied += length;
      filledBytes += length;
    }
    return total;
  }

  /// Removes and returns the current stripe if it is full, otherwise returns null.
  @Nullable StripeBuffer poll() {
    var stripe = current;
    if (stripe == null || filledBytes < stripeLayout.stripeBytes(stripeIndex)) {
      return null;
    }
    current = null;
    filledBytes = 0;
    stripeIndex++;
    return stripe;
  }

  boolean isFull() {
    return stripeIndex == stripeLayout.stripes();
  }

  private StripeBuffer allocateStripe() {
    int cellBytes = stripeLayout.cellBytes(stripeIndex);
    var blocks = new byte[stripeLayout.geometry().n()][];
    Arrays.setAll(
        blocks, _ -> BlockBufferPool.acquire(StripeLayout.BLOCK_HEADER_BYTES + cellBytes));
    for (int cell = 0; cell < stripeLayout.geometry().k(); cell++) {
      int padding = StripeLayout.BLOCK_HEADER_BYTES + stripeLayout.dataBytes(stripeIndex, cell);
      Arrays.fill(blocks[cell], padding, blocks[cell].length, (byte) 0);
    }
    var stripe = new StripeBuffer(stripeIndex, cellBytes, blocks);
    current = stripe;
    return stripe;
  }
}
