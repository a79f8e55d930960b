/// The blocking [io.kintsugi.storage.driver.StorageDriver] API, with one subpackage per backend
/// type. Drivers handle only paths and bytes and are independent of the shard format.
@NullMarked
package io.kintsugi.storage.driver;

import org.jspecify.annotations.NullMarked;
