package io.kintsugi.common.units;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.Pure;
import java.util.regex.Pattern;

/// Parses erasure layouts, which are written as data and parity shards: `6+2`.
@Pure
public final class LayoutFormat {
  private static final Pattern LAYOUT = Pattern.compile("(1[0-6]|[1-9]) ?\\+ ?([0-8])");

  private LayoutFormat() {}

  public static ErasureLayout parse(String text) throws ValueFormatException {
    var parts = LAYOUT.matcher(TypedText.normalize(text));
    if (!parts.matches()) {
      throw new ValueFormatException(
          "1 to 16 data shards and 0 to 8 parity shards, such as 6+2", text, "");
    }
    return new ErasureLayout(Integer.parseInt(parts.group(1)), Integer.parseInt(parts.group(2)));
  }
}
