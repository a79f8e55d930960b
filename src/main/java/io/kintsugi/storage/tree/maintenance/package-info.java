/// Background hashing, verification, healing and mirroring of the replicas in a tree.
@NullMarked
package io.kintsugi.storage.tree.maintenance;

import org.jspecify.annotations.NullMarked;
