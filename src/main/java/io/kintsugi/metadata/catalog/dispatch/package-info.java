/// Applies the fence and journaling to catalog methods.
@NullMarked
package io.kintsugi.metadata.catalog.dispatch;

import org.jspecify.annotations.NullMarked;
