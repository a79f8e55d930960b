/// Trees (trees): a single namespace over the plain files of several origins.
@NullMarked
package io.kintsugi.storage.tree;

import org.jspecify.annotations.NullMarked;
