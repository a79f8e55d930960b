/// Bus API of trees, and of their rows in the catalog.
@NullMarked
package io.kintsugi.contract.tree;

import org.jspecify.annotations.NullMarked;
