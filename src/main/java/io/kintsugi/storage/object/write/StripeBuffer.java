package io.kintsugi.storage.object.write;

/// The k+m blocks of one stripe, data before parity. Each block is a header followed by its cell.
final class StripeBuffer {
  private final int number;
  private final int cellBytes;
  private final byte[][] blocks;

  StripeBuffer(int number, int cellBytes, byte[][] blocks) {
    this.number = number;
    this.cellBytes = cellBytes;
    this.blocks = blocks;
  }

  int number() {
    return number;
  }

  int cellBytes() {
    return cellBytes;
  }

  byte[][] blocks() {
    return blocks;
  }
}
