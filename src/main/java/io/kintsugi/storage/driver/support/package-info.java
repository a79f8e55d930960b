/// Building blocks shared by the drivers: connection pooling, read-ahead, paging, path validation
/// and error mapping.
@NullMarked
package io.kintsugi.storage.driver.support;

import org.jspecify.annotations.NullMarked;
