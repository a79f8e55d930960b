/// Metadata of trees: definitions, file checksums, verification progress and write intents.
@NullMarked
package io.kintsugi.metadata.catalog.tree;

import org.jspecify.annotations.NullMarked;
