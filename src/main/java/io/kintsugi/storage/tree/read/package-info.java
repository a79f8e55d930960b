/// The read path of trees: replica selection and mid-stream failover.
@NullMarked
package io.kintsugi.storage.tree.read;

import org.jspecify.annotations.NullMarked;
