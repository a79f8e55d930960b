package io.kintsugi.object.write;

import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.format.StripeLayout;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Splits the incoming data of a segment into stripes.
final class StripeFiller {
  private final StripeLayout striping;
  private int number;
  private int filledBytes;
  private @Nullable StripeBuffer current;

  StripeFiller(StripeLayout striping) {
    this.striping = striping;
  }

  /// Consumes bytes up to the end of the current stripe and returns their number, or 0 if the
  /// segment is full.
  int take(Buffer bytes, int from) {
    if (number == striping.stripes()) {
      return 0;
    }
    var stripe = current == null ? begin() : current;
    int total = Math.min(bytes.length() - from, striping.stripeBytes(number) - filledBytes);
    for (int taken = 0; taken < total; ) {
      int cell = filledBytes / stripe.cellBytes();
      int at = filledBytes % stripe.cellBytes();
      int length = Math.min(total - taken, stripe.cellBytes() - at);
      int begin = from + taken;
      bytes.getBytes(begin, begin + length, stripe.blocks()[cell], StripeLayout.HEAD_BYTES + at);
      taken += length;
      filledBytes += length;
    }
    return total;
  }

  /// Removes and returns the current stripe if it is full, otherwise returns null.
  @Nullable StripeBuffer poll() {
    var stripe = current;
    if (stripe == null || filledBytes < striping.stripeBytes(number)) {
      return null;
    }
    current = null;
    filledBytes = 0;
    number++;
    return stripe;
  }

  boolean isFull() {
    return number == striping.stripes();
  }

  private StripeBuffer begin() {
    int cellBytes = striping.cellBytes(number);
    var blocks = new byte[striping.geometry().n()][];
    Arrays.setAll(blocks, _ -> BlockBufferPool.take(StripeLayout.HEAD_BYTES + cellBytes));
    for (int cell = 0; cell < striping.geometry().k(); cell++) {
      int padding = StripeLayout.HEAD_BYTES + striping.dataBytes(number, cell);
      Arrays.fill(blocks[cell], padding, blocks[cell].length, (byte) 0);
    }
    var stripe = new StripeBuffer(number, cellBytes, blocks);
    current = stripe;
    return stripe;
  }
}
