/// The write path of trees: staged replicas, write intents and their replay.
@NullMarked
package io.kintsugi.federation.write;

import org.jspecify.annotations.NullMarked;
