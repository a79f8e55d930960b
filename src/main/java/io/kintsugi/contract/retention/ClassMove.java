package io.kintsugi.contract.retention;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// An amount of data that goes from one storage class to another. Shared data counts once.
///
/// @param storedBytes what the data occupies now, with its parity
/// @param movedBytes what it will occupy
/// @param smallCount how many of the objects are small enough to be packed
public record ClassMove(
    String from,
    String to,
    long count,
    long smallCount,
    long sizeBytes,
    long storedBytes,
    long movedBytes) {

  /// Returns one sum for each pair of classes.
  public static List<ClassMove> sum(Stream<ClassMove> moves) {
    return moves
        .collect(Collectors.toMap(move -> move.from + ' ' + move.to, move -> move, ClassMove::plus))
        .entrySet()
        .stream()
        .sorted(Map.Entry.comparingByKey())
        .map(Map.Entry::getValue)
        .toList();
  }

  private ClassMove plus(ClassMove other) {
    return new ClassMove(
        from,
        to,
        count + other.count,
        smallCount + other.smallCount,
        sizeBytes + other.sizeBytes,
        storedBytes + other.storedBytes,
        movedBytes + other.movedBytes);
  }
}
