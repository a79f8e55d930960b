/// The client of an LDAP directory, such as OpenLDAP or Active Directory.
@NullMarked
package io.kintsugi.metadata.access.ldap;

import org.jspecify.annotations.NullMarked;
