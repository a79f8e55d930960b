/// Applies the fence and journaling to catalog methods.
@NullMarked
package io.kintsugi.catalog.dispatch;

import org.jspecify.annotations.NullMarked;
