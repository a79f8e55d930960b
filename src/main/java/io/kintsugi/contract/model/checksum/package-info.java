/// The checksums that clients send and request.
@NullMarked
package io.kintsugi.contract.model.checksum;

import org.jspecify.annotations.NullMarked;
