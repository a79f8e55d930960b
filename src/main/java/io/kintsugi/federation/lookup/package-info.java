/// Key lookup and listing across the sources of a tree, including conflict resolution.
@NullMarked
package io.kintsugi.federation.lookup;

import org.jspecify.annotations.NullMarked;
