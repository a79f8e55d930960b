/// Metadata of trees: definitions, file checksums, verification progress and write intents.
@NullMarked
package io.kintsugi.catalog.federation;

import org.jspecify.annotations.NullMarked;
