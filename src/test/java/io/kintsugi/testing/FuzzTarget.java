package io.kintsugi.testing;

import java.util.List;

/// A parser under coverage-guided fuzzing.
public interface FuzzTarget {
  /// Returns valid inputs to start from, with one char per byte.
  List<String> seeds();

  /// Returns whether the parser accepts the input. Anything thrown is a defect.
  boolean accepts(byte[] input);
}
