/// Versions, soft delete, expiry and Object Lock.
@NullMarked
package io.kintsugi.e2e.retention;

import org.jspecify.annotations.NullMarked;
