/// The runtime below the contracts: clock, timers, errors and retries. Its subpackages add the
/// typed bus, byte streams and the stored formats.
@NullMarked
package io.kintsugi.core;

import org.jspecify.annotations.NullMarked;
