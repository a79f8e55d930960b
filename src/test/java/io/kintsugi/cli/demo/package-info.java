@NullMarked
package io.kintsugi.cli.demo;

import org.jspecify.annotations.NullMarked;
