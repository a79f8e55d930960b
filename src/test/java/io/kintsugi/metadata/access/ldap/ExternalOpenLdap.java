package io.kintsugi.metadata.access.ldap;

import static java.util.Objects.requireNonNull;

import com.unboundid.ldap.sdk.Entry;
import com.unboundid.ldap.sdk.LDAPConnection;
import com.unboundid.ldap.sdk.LDAPException;
import com.unboundid.ldap.sdk.Modification;
import com.unboundid.ldap.sdk.ModificationType;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.storage.driver.ServerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/// Debian's OpenLDAP on loopback, with TLS and a password policy that locks after three failures.
/// Like Active Directory, it reports success for an empty password.
public final class ExternalOpenLdap implements AutoCloseable {
  public static final String BASE = "dc=example,dc=com";
  public static final String PEOPLE = "ou=people," + BASE;
  public static final String GROUPS = "ou=groups," + BASE;
  public static final String SERVICE = "cn=kintsugi," + BASE;
  public static final String SERVICE_PASSWORD = "service-account-secret";

  /// The certificate is not valid for this address of the server.
  public static final String OTHER_ADDRESS = "127.0.0.2";

  private static final String MANAGER = "cn=manager," + BASE;
  private static final String READERS = "cn=readers," + BASE;
  private static final String CONFIG =
      """
      include /etc/ldap/schema/core.schema
      include /etc/ldap/schema/cosine.schema
      include /etc/ldap/schema/nis.schema
      include /etc/ldap/schema/inetorgperson.schema
      modulepath /usr/lib/ldap
      moduleload back_mdb
      moduleload ppolicy
      TLSCertificateFile DIR/tls/cert.pem
      TLSCertificateKeyFile DIR/tls/key.pem
      allow bind_anon_dn
      sizelimit 2000
      database mdb
      directory DIR/data
      dbnosync
      suffix dc=example,dc=com
      rootdn cn=manager,dc=example,dc=com
      rootpw manager
      access to attrs=userPassword by anonymous auth
      access to dn.children="ou=people,dc=example,dc=com" by group="cn=readers,dc=example,dc=com" read
      access to * by dn.exact="cn=kintsugi,dc=example,dc=com" read
      overlay ppolicy
      ppolicy_default cn=policy,dc=example,dc=com
      """;

  private final Path directory;
  private final int port = ServerProcess.freePort();
  private final int tlsPort = ServerProcess.freePort();
  private ServerProcess process;

  public ExternalOpenLdap(Path directory) throws Exception {
    this.directory = directory;
    Files.createDirectories(directory.resolve("data"));
    generateCertificate(directory.resolve("tls"), "127.0.0.1");
    Files.writeString(directory.resolve("slapd.conf"), CONFIG.replace("DIR", directory.toString()));
    process = launch();
    add(BASE, "objectClass: domain");
    add(PEOPLE, "objectClass: organizationalUnit");
    add(GROUPS, "objectClass: organizationalUnit");
    add(SERVICE, "objectClass: person", "sn: service", "userPassword: " + SERVICE_PASSWORD);
    add(READERS, "objectClass: groupOfNames", "member: " + MANAGER, "member: " + SERVICE);
    add(
        "cn=policy," + BASE,
        "objectClass: device",
        "objectClass: pwdPolicy",
        "pwdAttribute: userPassword",
        "pwdLockout: TRUE",
        "pwdMaxFailure: 3");
  }

  /// Writes `cert.pem` and `key.pem`, and returns the first. GnuTLS cannot read a node's own key.
  static Path generateCertificate(Path directory, String address) throws Exception {
    var command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=ldap"
            + " -keyout key.pem -out cert.pem -addext subjectAltName=DNS:localhost,IP:"
            + address;
    new CommandRunner(Files.createDirectories(directory)).runChecked(command.split(" ", -1));
    return directory.resolve("cert.pem");
  }

  private ServerProcess launch() throws IOException, InterruptedException {
    var urls =
        "ldap://127.0.0.1:%1$d ldaps://127.0.0.1:%2$d ldap://%3$s:%1$d ldaps://%3$s:%2$d"
            .formatted(port, tlsPort, OTHER_ADDRESS);
    var config = directory.resolve("slapd.conf").toString();
    var started =
        ServerProcess.start(logFile(), "/usr/sbin/slapd", "-d", "stats", "-f", config, "-h", urls);
    started.await(
        "slapd does not start",
        () -> {
          try (var _ = connect()) {
            return true;
          } catch (LDAPException _) {
            return false;
          }
        });
    return started;
  }

  private LDAPConnection connect() throws LDAPException {
    return new LDAPConnection("127.0.0.1", port, MANAGER, "manager");
  }

  private Path logFile() {
    return directory.resolve("slapd.log");
  }

  /// Returns a line for each request that the server has received.
  public String log() throws IOException {
    return Files.readString(logFile());
  }

  public int port() {
    return port;
  }

  public int tlsPort() {
    return tlsPort;
  }

  public Path certificate() {
    return directory.resolve("tls/cert.pem");
  }

  /// Returns the variables that connect a node with StartTLS.
  public Map<String, String> variables() {
    return new HashMap<>(
        Map.of(
            "KINTSUGI_LDAP_URL", "ldap://127.0.0.1:" + port,
            "KINTSUGI_LDAP_CA_FILE", certificate().toString(),
            "KINTSUGI_LDAP_BIND_DN", SERVICE,
            "KINTSUGI_LDAP_BIND_PASSWORD", SERVICE_PASSWORD,
            "KINTSUGI_LDAP_USER_BASE", PEOPLE,
            "KINTSUGI_LDAP_GROUP_BASE", GROUPS,
            "KINTSUGI_LDAP_CHECK_INTERVAL", "1s"));
  }

  public static String person(String name) {
    return "uid=" + name + "," + PEOPLE;
  }

  public static String group(String name) {
    return "cn=" + name + "," + GROUPS;
  }

  public static String passwordOf(String name) {
    return "directory-secret+of " + name;
  }

  /// Each attribute is `NAME: VALUE`.
  public void add(String dn, String... attributes) throws LDAPException {
    var entry = new Entry(dn);
    for (var attribute : attributes) {
      var parts = attribute.split(": ", 2);
      entry.addAttribute(parts[0], parts[1]);
    }
    try (var connection = connect()) {
      connection.add(entry);
    }
  }

  /// Returns the name that the person has on a node.
  public String addPerson(String name, String... groups) throws LDAPException {
    add(
        person(name),
        "objectClass: inetOrgPerson",
        "objectClass: shadowAccount",
        "cn: " + name,
        "sn: Example",
        "userPassword: " + passwordOf(name));
    for (var group : groups) {
      join(group, person(name));
    }
    return idOf(person(name));
  }

  public String idOf(String dn) throws LDAPException {
    try (var connection = connect()) {
      var entry = requireNonNull(connection.getEntry(dn, "entryUUID"));
      return "ldap:" + entry.getAttributeValue("entryUUID");
    }
  }

  public void addGroup(String name) throws LDAPException {
    add(group(name), "objectClass: groupOfNames", "member: " + MANAGER);
  }

  public void join(String group, String memberDn) throws LDAPException {
    modify(group(group), ModificationType.ADD, "member", memberDn);
  }

  public void leave(String group, String memberDn) throws LDAPException {
    modify(group(group), ModificationType.DELETE, "member", memberDn);
  }

  public void set(String dn, String attribute, String... values) throws LDAPException {
    modify(dn, ModificationType.REPLACE, attribute, values);
  }

  public void setDisabled(String name, boolean disabled) throws LDAPException {
    var values = disabled ? new String[] {"000001010000Z"} : new String[0];
    set(person(name), "pwdAccountLockedTime", values);
  }

  /// Without the right, searches for people succeed and find nobody.
  public void setServiceMayReadPeople(boolean allowed) throws LDAPException {
    modify(READERS, allowed ? ModificationType.ADD : ModificationType.DELETE, "member", SERVICE);
  }

  private void modify(String dn, ModificationType type, String attribute, String... values)
      throws LDAPException {
    try (var connection = connect()) {
      connection.modify(dn, new Modification(type, attribute, values));
    }
  }

  public void move(String dn, String rdn, String parent) throws LDAPException {
    try (var connection = connect()) {
      connection.modifyDN(dn, rdn, true, parent);
    }
  }

  public void delete(String dn) throws LDAPException {
    try (var connection = connect()) {
      connection.delete(dn);
    }
  }

  public ServerProcess process() {
    return process;
  }

  public void restart() throws IOException, InterruptedException {
    close();
    process = launch();
  }

  @Override
  public void close() {
    process.kill();
  }
}
