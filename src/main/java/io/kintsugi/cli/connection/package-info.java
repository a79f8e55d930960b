/// Decides which node the command line talks to, and with which token and trusted certificates.
@NullMarked
package io.kintsugi.cli.connection;

import org.jspecify.annotations.NullMarked;
