package io.ssyncd.directories.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.data.stream.DataPort;
import io.ssyncd.directories.Directories;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.table.state.SavedTableReader;
import io.ssyncd.table.state.SessionTable;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs four members with real Raft logs in one process. The balancer a and the witness w hold the
 * directory, b only has it in its configuration, and c does not run the service.
 */
class DirectoryClusterServiceTest {
  @TempDir Path root;
  private final SortedMap<String, LogConfig.MemberAddress> members = new TreeMap<>();
  private final Map<String, SyncNode> nodes = new TreeMap<>();
  private final Map<String, DirectoryClusterService> services = new TreeMap<>();

  @BeforeEach
  void chooseAddresses() throws IOException {
    for (String name : List.of("a", "b", "c", "w")) {
      members.put(name, new LogConfig.MemberAddress("127.0.0.1", freePort(), name.equals("w")));
    }
  }

  @AfterEach
  void stopAll() {
    List.copyOf(nodes.keySet()).forEach(this::stop);
  }

  @Test
  void raftSnapshotIsTheSameWithAndWithoutTheService() throws IOException {
    ByteArrayOutputStream with = new ByteArrayOutputStream();
    ByteArrayOutputStream without = new ByteArrayOutputStream();
    try (DirectoryClusterService service = createService("a")) {
      new SessionTable(Map.of(service.code(), service)).writeSnapshot(with);
    }
    new SessionTable(Map.of()).writeSnapshot(without);

    assertThat(with.toByteArray()).isEqualTo(without.toByteArray());
  }

  @Test
  @Tag("directories")
  void replicatesWithoutAQuorumAndLeavesNoTraceInRaft() throws Exception {
    Authority authority = Authority.create(root, "test");
    for (String name : members.keySet()) {
      authority.issue(name, 365, root);
      Files.createDirectories(tree(name));
    }
    for (String name : members.keySet()) {
      start(name, /* withService= */ !name.equals("c"));
    }
    writeAndAwait("a", "w", "first");
    eventually(() -> nodes.keySet().forEach(name -> assertThat(faults(name)).isEmpty()));
    eventually(() -> assertThat(digestOf("a")).isEqualTo(digestOf("c")));
    assertThat(tree("b")).isEmptyDirectory();
    assertThatThrownBy(() -> services.get("b").confirm("uploads"))
        .isInstanceOf(Directories.RefusedException.class)
        .hasMessageEndingWith("Run the command on a or w.");

    // A witness reports no readiness, so only its warning can reach the others.
    Files.move(tree("w").resolve(".ssyncd"), root.resolve("unmounted"));
    Files.writeString(tree("a").resolve("second"), "second");
    eventually(
        () ->
            assertThat(faults("c"))
                .anyMatch(fault -> fault.text().startsWith("w reports directory-marker-missing")));

    List.of("b", "c", "w").forEach(this::stop);
    eventually(() -> assertThat(nodes.get("a").status().leader()).isNotEqualTo("a"));
    Files.move(root.resolve("unmounted"), tree("w").resolve(".ssyncd"));
    start("w", /* withService= */ true);
    writeAndAwait("w", "a", "third");
    eventually(() -> assertThat(tree("w").resolve("second")).hasContent("second"));
    assertThat(nodes.get("w").status().quorum()).isFalse();
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    assertThat(nodes.get("a").saveLocalReplica(backup, key -> false)).isPresent();
    assertThat(new SavedTableReader(new ByteArrayInputStream(backup.toByteArray())).services())
        .isEmpty();

    stop("a");
    start("a", /* withService= */ false);
    start("c", /* withService= */ false);
    eventually(() -> assertThat(nodes.get("a").status().quorum()).isTrue());
    eventually(() -> assertThat(digestOf("a")).isEqualTo(digestOf("w")));
  }

  private void writeAndAwait(String from, String to, String name) throws IOException {
    Files.writeString(tree(from).resolve(name), name);
    eventually(() -> assertThat(tree(to).resolve(name)).hasContent(name));
  }

  private static void eventually(ThrowingRunnable assertion) {
    await().atMost(Duration.ofSeconds(60)).untilAsserted(assertion);
  }

  private String digestOf(String name) {
    return nodes.get(name).table().digest();
  }

  private List<Warning> faults(String name) {
    return nodes.get(name).status().warnings().stream()
        .filter(warning -> WarningCatalogue.severityOf(warning).makesMemberUnhealthy())
        .toList();
  }

  private Path tree(String name) {
    return root.resolve("tree-" + name);
  }

  private LogConfig logConfig(String name) {
    return new LogConfig(name, root.resolve(name).resolve("raft"), "test", members)
        .withPlainText()
        .withTls(TlsFiles.in(root, name));
  }

  /** Each start uses a new data port, which the others must learn from the member's notice. */
  private DirectoryClusterService createService(String name) throws IOException {
    return new DirectoryClusterService(
        List.of(DirectoryHealthTest.config(tree(name), List.of("a", "w"))),
        logConfig(name),
        new DataPort(freePort(), logConfig(name)),
        root.resolve(name).resolve("directories"),
        0);
  }

  private void start(String name, boolean withService) throws IOException, LogRefusedException {
    if (withService) {
      services.put(name, createService(name));
    }
    DirectoryClusterService service = services.get(name);
    SyncNode node =
        new SyncNode(
            new NodeConfig(root.resolve(name), logConfig(name), List.of()),
            new AtomixLog(logConfig(name)),
            List.of(),
            service == null ? List.of() : List.of(service));
    if (service != null) {
      node.show(new WarningsOf(service));
    }
    nodes.put(name, node);
    node.start();
  }

  private void stop(String name) {
    nodes.remove(name).close();
    Optional.ofNullable(services.remove(name)).ifPresent(Directories::close);
  }

  private static int freePort() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  private record WarningsOf(Directories directories) implements StatusPart {
    @Override
    public List<Warning> warnings() {
      return directories.warnings();
    }

    @Override
    public List<NodeStatus.QueueStatus> queues() {
      return List.of();
    }
  }
}
