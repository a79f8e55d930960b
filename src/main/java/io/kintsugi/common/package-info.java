/// Components shared by several features, the drivers and the CLI, such as origin ranking, write
/// sessions, key ordering and request signing.
@NullMarked
package io.kintsugi.common;

import org.jspecify.annotations.NullMarked;
