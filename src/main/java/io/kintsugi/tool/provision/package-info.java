/// `kintsugi cluster init`, which generates everything that the machines of a cluster need. The
/// templates are in the resource directory of this package.
@NullMarked
package io.kintsugi.tool.provision;

import org.jspecify.annotations.NullMarked;
