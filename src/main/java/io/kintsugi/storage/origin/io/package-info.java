/// Runs blocking driver calls on the threads of an origin, with admission control and error
/// mapping.
@NullMarked
package io.kintsugi.storage.origin.io;

import org.jspecify.annotations.NullMarked;
