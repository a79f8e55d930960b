package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginReport;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.NodeStopping;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.DirectoryChanged;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.PeerEvent;
import io.kintsugi.testing.TopologyFixture;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests one node's origin feature against a directory that lists the origins of other nodes.
@ExtendWith(VertxExtension.class)
class OriginDirectoryTest {
  @TempDir Path directory;
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture =
        new OriginFixture(vertx, directory)
            .with("clustered", true)
            .withNode("a")
            .with("dataDir", Files.createDirectory(directory.resolve("data")).toString());
  }

  private OriginDefinition definition(String id, OriginKind kind) {
    return OriginDefinition.of(id, kind, Map.of("path", fixture.root(id).toString()));
  }

  private void putPeer(OriginDefinition definition, long version, long validMillis) {
    var state = TopologyFixture.disk(definition.id(), "b");
    var report = new OriginReport(definition, version, null, "east", state, null, false, null);
    fixture.originDirectory.owners.put(definition.id(), new OriginOwner("b", report, validMillis));
    fixture.publish(OriginContract.DIRECTORY_CHANGED, new DirectoryChanged("b", true));
  }

  private void setPeerReachable(boolean reachable) {
    fixture.publish(PeerEvent.PEER_CHANGED, new PeerEvent("b", reachable));
    await().ignoreExceptions().until(() -> fixture.state("b-disk").online() == reachable);
  }

  private List<String> ids() throws Exception {
    return fixture.request(OriginContract.LIST_ORIGINS, new ListOrigins()).origins().stream()
        .map(OriginState::id)
        .toList();
  }

  @Test
  void listsPeerDisksWithoutOpeningThem() throws Exception {
    var disk = definition("b-disk", OriginKind.LOCAL);
    fixture.registry.definitions.put(disk.id(), new DefinitionRow(disk, null, 1));
    putPeer(disk, 1, 60_000);
    putPeer(definition("b-other", OriginKind.LOCAL), 0, 60_000);

    fixture.origin("disk").with("zone", "west").start();
    assertThat(fixture.state("b-disk").online()).as("before the node answers on the bus").isFalse();
    setPeerReachable(true);

    assertThat(ids()).containsExactlyInAnyOrder("a-disk", "b-disk", "b-other");
    assertThat(fixture.state("b-disk"))
        .extracting(OriginState::online, OriginState::node, OriginState::zone)
        .containsExactly(true, "b", "east");
    assertThat(fixture.state("a-disk"))
        .extracting(OriginState::online, OriginState::node, OriginState::zone, OriginState::domain)
        .containsExactly(true, "a", "west", "a-disk");
    assertThat(fixture.root("b-disk")).doesNotExist();
    assertThat(fixture.root("b-other")).doesNotExist();
    setPeerReachable(false);
  }

  @Test
  void peerDiskBecomesUnhealthyWhenItsReportCannotBeRenewed() throws Exception {
    fixture.start();
    putPeer(definition("b-disk", OriginKind.LOCAL), 0, 3_000);
    setPeerReachable(true);

    fixture.originDirectory.unavailable = true;

    await().until(() -> fixture.state("b-disk").health() == HealthStatus.UNHEALTHY);
    assertThat(fixture.state("b-disk").writable()).isFalse();
    assertThat(fixture.state("b-disk").reason()).isEqualTo("node b is not responding");
  }

  @Test
  void stoppingNodeAnnouncesItAndLetsItsReportsExpire() throws Exception {
    var deployment = fixture.origin("disk").start();
    var owners = fixture.originDirectory.owners.values();

    fixture.publish(MemberContract.NODE_STOPPING, new NodeStopping());
    await().until(() -> owners.stream().allMatch(owner -> owner.report().stopping()));
    fixture.stop(deployment);

    assertThat(owners).extracting(OriginOwner::validMillis).containsExactly(0L);
  }

  @Test
  void nodeWithoutDisksStartsWhenObjectsExist() throws Exception {
    fixture.catalogEmpty = false;
    fixture.rows.put(
        "b-disk",
        new OriginRow(
            "b-disk",
            OriginKind.LOCAL,
            "/b",
            OriginLifecycle.READY,
            "0".repeat(16),
            OriginFixture.CREATED,
            null,
            false));
    putPeer(definition("b-disk", OriginKind.LOCAL), 0, 60_000);

    fixture.start();

    assertThat(ids()).containsExactly("b-disk");
  }

  @Test
  void newDiskDoesNotTakeTheIdOfAnotherNodesDisk() throws Exception {
    putPeer(definition("a-disk", OriginKind.LOCAL), 0, 0);

    fixture.origin("disk").start();

    assertThat(fixture.state("a-disk").node()).isEqualTo("b");
    assertThat(fixture.state("a-disk-2").node()).isEqualTo("a");
  }

  @Test
  void rejectsFileOriginThatAnotherNodeOwns() throws Exception {
    putPeer(definition("files", OriginKind.LOCAL), 0, 0);

    assertThatThrownBy(() -> fixture.origin("files", "role", "files").start())
        .hasMessageContaining("node b owns an origin with this id");
    assertThat(fixture.originDirectory.owners.values())
        .extracting(OriginOwner::node)
        .containsExactly("b");
  }

  @Test
  void standaloneNodeKeepsItsOriginsWhenItIsRenamedAndJoinsACluster() throws Exception {
    var first = fixture.with("clustered", false).origin("disk").start();
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition("added", OriginKind.LOCAL), OriginCredentials.NONE, null));
    fixture.stop(first);
    fixture.catalogEmpty = false;
    fixture.with("clustered", true).withNode("renamed");
    var afterStop = Map.copyOf(fixture.originDirectory.owners);
    fixture.originDirectory.owners.replaceAll(
        (_, owner) -> new OriginOwner(owner.node(), owner.report(), 8_000));
    assertThatThrownBy(fixture::start).hasMessageContaining("belongs to node a");
    fixture.originDirectory.owners.putAll(afterStop);

    fixture.start();

    assertThat(ids()).containsExactlyInAnyOrder("disk", "added");
    assertThat(fixture.state("added"))
        .extracting(OriginState::online, OriginState::node)
        .containsExactly(true, "renamed");
  }

  @Test
  void recoversOwnershipFromMarkersAfterTheDirectoryIsLost() throws Exception {
    var first = fixture.origin("disk").start();
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition("added", OriginKind.LOCAL), OriginCredentials.NONE, null));
    fixture.stop(first);
    fixture.originDirectory.owners.clear();
    fixture.registry.definitions.put(
        "elsewhere", new DefinitionRow(definition("elsewhere", OriginKind.LOCAL), null, 1));

    fixture.withNode("renamed").start();

    assertThat(fixture.originDirectory.owners).containsOnlyKeys("a-disk", "added");
    assertThat(fixture.state("elsewhere").reason()).isEqualTo("no node hosts the origin");
  }

  @Test
  void recoversOwnershipOfFileOriginsAfterTheDirectoryIsLost() throws Exception {
    var first = fixture.origin("disk").start();
    Files.createDirectories(fixture.root("mine"));
    Files.createDirectories(fixture.root("theirs"));
    var mine = definition("mine", OriginKind.LOCAL).toBuilder().role(OriginRole.FILES).build();
    var theirs = definition("theirs", OriginKind.LOCAL).toBuilder().role(OriginRole.FILES).build();
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN, new CreateOrigin(mine, OriginCredentials.NONE, null));
    await().until(() -> Files.exists(directory.resolve("data/file-origins")));
    fixture.stop(first);
    fixture.originDirectory.owners.clear();
    fixture.registry.definitions.put("theirs", new DefinitionRow(theirs, null, 1));

    fixture.start();

    assertThat(fixture.originDirectory.owners).containsOnlyKeys("a-disk", "mine");
  }

  @Test
  void takesOverSharedOriginOnlyAfterItsReportExpires() throws Exception {
    var share = definition("nas", OriginKind.NFS);
    fixture.registry.definitions.put("nas", new DefinitionRow(share, null, 1));
    putPeer(share, 1, 60_000);
    fixture.start();
    assertThatThrownBy(() -> fixture.check("nas")).isInstanceOf(KintsugiException.class);

    putPeer(share, 1, 0);

    await().ignoreExceptions().until(() -> fixture.check("nas").id().equals("nas"));
    assertThat(fixture.state("nas").node()).isEqualTo("a");

    putPeer(share, 1, 60_000);

    await()
        .untilAsserted(() ->
            assertThatThrownBy(() -> fixture.check("nas")).isInstanceOf(KintsugiException.class));
  }

  @Test
  void creatingDiskOnUnreachableNodeFailsWithoutOpeningItHere() throws Exception {
    fixture.start();
    var request =
        new CreateOrigin(definition("new", OriginKind.LOCAL), OriginCredentials.NONE, "b");

    assertThatThrownBy(() -> fixture.request(OriginRegistryContract.CREATE_ORIGIN, request))
        .hasMessageContaining("Node b cannot handle the request");
    assertThat(fixture.root("new")).doesNotExist();
  }
}
