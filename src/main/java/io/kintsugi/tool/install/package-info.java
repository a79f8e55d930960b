/// Steps of the build that prepare an installation.
@NullMarked
package io.kintsugi.tool.install;

import org.jspecify.annotations.NullMarked;
