/// Repairs damaged shards. Heals read only verified data and never overwrite an existing file.
@NullMarked
package io.kintsugi.maintenance.heal;

import org.jspecify.annotations.NullMarked;
