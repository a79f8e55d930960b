/// The settings that operators change at run time: the scan and heal policies.
@NullMarked
package io.kintsugi.metadata.settings;

import org.jspecify.annotations.NullMarked;
