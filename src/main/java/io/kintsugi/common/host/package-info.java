/// What a process takes from its host, and what it overrides.
@NullMarked
package io.kintsugi.common.host;

import org.jspecify.annotations.NullMarked;
