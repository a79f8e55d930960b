/// HTTP support shared by the gateways: listeners, access checks, request validation and errors.
@NullMarked
package io.kintsugi.web;

import org.jspecify.annotations.NullMarked;
