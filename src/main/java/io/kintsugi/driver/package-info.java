/// The blocking [io.kintsugi.driver.StorageDriver] API, with one subpackage per backend type.
/// Drivers handle only paths and bytes and are independent of the shard format.
@NullMarked
package io.kintsugi.driver;

import org.jspecify.annotations.NullMarked;
