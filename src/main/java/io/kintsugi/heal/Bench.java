package io.kintsugi.heal;

import io.kintsugi.format.KeyRing;
import io.kintsugi.kernel.World;

/// What repairs share.
///
/// @param turns to move bytes to and from origins
/// @param portions in which bytes are moved
/// @param absences what is known of origins that are away
record Bench(
    World world,
    WriteSession session,
    KeyRing keys,
    Turns turns,
    Portions portions,
    Absences absences,
    Relocations relocations,
    Endings endings) {
  /// For what cannot wait.
  Bench atOnce() {
    return new Bench(world, session, keys, Turns.AT_ONCE, portions, absences, relocations, endings);
  }
}
