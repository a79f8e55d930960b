/// Batched repair of small segments that are stored in packs.
@NullMarked
package io.kintsugi.maintenance.heal.pack;

import org.jspecify.annotations.NullMarked;
