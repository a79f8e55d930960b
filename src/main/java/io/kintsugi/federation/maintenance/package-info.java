/// Background hashing, verification, healing and mirroring of the replicas in a tree.
@NullMarked
package io.kintsugi.federation.maintenance;

import org.jspecify.annotations.NullMarked;
