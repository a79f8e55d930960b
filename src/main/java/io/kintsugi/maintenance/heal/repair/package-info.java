/// Repair of a single segment. Start with [SegmentRepair].
@NullMarked
package io.kintsugi.maintenance.heal.repair;

import org.jspecify.annotations.NullMarked;
