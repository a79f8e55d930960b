/// Selects and orders the units of scans that cover only a part of the store.
@NullMarked
package io.kintsugi.scan.plan;

import org.jspecify.annotations.NullMarked;
