/// Selects and orders the units of scans that cover only a part of the store.
@NullMarked
package io.kintsugi.maintenance.scan.plan;

import org.jspecify.annotations.NullMarked;
