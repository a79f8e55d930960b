/// Running origins, with the state and directory handling that their request handlers share.
@NullMarked
package io.kintsugi.storage.origin.runtime;

import org.jspecify.annotations.NullMarked;
