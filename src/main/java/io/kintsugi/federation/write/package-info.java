/// The write path of federated buckets: staged replicas, write intents and their replay.
@NullMarked
package io.kintsugi.federation.write;

import org.jspecify.annotations.NullMarked;
