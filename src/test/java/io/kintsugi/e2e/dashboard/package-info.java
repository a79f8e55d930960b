/// The dashboard in a browser.
@NullMarked
package io.kintsugi.e2e.dashboard;

import org.jspecify.annotations.NullMarked;
