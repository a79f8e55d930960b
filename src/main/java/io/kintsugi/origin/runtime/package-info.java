/// Running origins, with the state and directory handling that their request handlers share.
@NullMarked
package io.kintsugi.origin.runtime;

import org.jspecify.annotations.NullMarked;
