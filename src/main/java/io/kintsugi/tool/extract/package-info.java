/// Reads objects directly from the directories of local origins, for `kintsugi extract`.
///
/// It is a tool and not a feature: it runs without Vert.x or a database, on the caller's thread,
/// and uses the pure classes of `journal` and `catalog` that define the stored format.
@NullMarked
package io.kintsugi.tool.extract;

import org.jspecify.annotations.NullMarked;
