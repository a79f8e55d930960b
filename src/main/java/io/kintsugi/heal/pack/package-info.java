/// Batched repair of small segments that are stored in packs.
@NullMarked
package io.kintsugi.heal.pack;

import org.jspecify.annotations.NullMarked;
