/// Converts between bus messages and journal records, and awaits journaled writes.
@NullMarked
package io.kintsugi.common.journal;

import org.jspecify.annotations.NullMarked;
