@NullMarked
package io.kintsugi.core.diagnostics;

import org.jspecify.annotations.NullMarked;
