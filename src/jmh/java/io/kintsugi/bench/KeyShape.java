package io.kintsugi.bench;

import java.util.HexFormat;
import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;

/// The forms of keys that a seed chooses from. All keys start with `data/`.
@NullMarked
enum KeyShape {
  FOLDERS,
  FLAT,
  DATED,
  HASHED,
  LONG;

  String key(int number) {
    return "data/"
        + switch (this) {
          case FOLDERS -> number / 100 + "/" + number;
          case FLAT -> Integer.toString(number);
          case DATED ->
              "year=2026/month=%d/day=%d/part-%d.parquet"
                  .formatted(1 + number / 560 % 12, 1 + number / 20 % 28, number);
          case HASHED -> {
            var hash = HexFormat.of().toHexDigits(new SplittableRandom(number).nextLong());
            yield hash.substring(0, 2) + "/" + hash.repeat(4);
          }
          case LONG ->
              "Shared documents/Zürich + 東京/Project %d/%s(%d).pdf"
                  .formatted(number / 50, "minutes of the weekly meeting, ".repeat(4), number);
        };
  }
}
