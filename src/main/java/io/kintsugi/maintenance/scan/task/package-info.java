/// The scan state machine and the tasks that verify partitions and packs.
@NullMarked
package io.kintsugi.maintenance.scan.task;

import org.jspecify.annotations.NullMarked;
