/// The read path of trees: replica selection and mid-stream failover.
@NullMarked
package io.kintsugi.federation.read;

import org.jspecify.annotations.NullMarked;
