/// Logging, request tracing and crash injection.
@NullMarked
package io.kintsugi.core.diagnostics;

import org.jspecify.annotations.NullMarked;
