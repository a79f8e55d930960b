/// Key lookup and listing across the sources of a tree, including conflict resolution.
@NullMarked
package io.kintsugi.storage.tree.lookup;

import org.jspecify.annotations.NullMarked;
