/// The read path of federated buckets: replica selection and mid-stream failover.
@NullMarked
package io.kintsugi.federation.read;

import org.jspecify.annotations.NullMarked;
