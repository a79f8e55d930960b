/// The calls of MinIO's admin API that `mc admin` and Terraform make, on top of the bus contracts.
@NullMarked
package io.kintsugi.gateway.s3.admin;

import org.jspecify.annotations.NullMarked;
