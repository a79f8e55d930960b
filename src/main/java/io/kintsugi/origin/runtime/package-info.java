/// Running origins and their I/O infrastructure: dedicated threads, admission control and error
/// mapping.
@NullMarked
package io.kintsugi.origin.runtime;

import org.jspecify.annotations.NullMarked;
