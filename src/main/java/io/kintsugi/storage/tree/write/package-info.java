/// The write path of trees: staged replicas, write intents and their replay.
@NullMarked
package io.kintsugi.storage.tree.write;

import org.jspecify.annotations.NullMarked;
