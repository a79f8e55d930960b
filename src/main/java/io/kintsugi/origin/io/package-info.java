/// Runs blocking driver calls on the threads of an origin, with admission control and error
/// mapping.
@NullMarked
package io.kintsugi.origin.io;

import org.jspecify.annotations.NullMarked;
