package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Consumer;

/**
 * A test cluster, by default of three balancers, that replicates the file set {@value #SET}. Each
 * member runs in its own namespaces and sees its private directory at the same path. {@link
 * CheckAndReloadControl} controls the check and reload scripts. Requires root.
 */
final class FileSetTestCluster implements AutoCloseable {
  static final String SET = "web";
  static final String VIP = "198.51.100.100";

  private static final ObjectMapper JSON = new ObjectMapper();

  private final Path dir;
  private final BalancerNetwork network;
  final DaemonCluster cluster;

  private FileSetTestCluster(Path dir, BalancerNetwork network, DaemonCluster cluster) {
    this.dir = dir;
    this.network = network;
    this.cluster = cluster;
  }

  /** Starts a cluster of three balancers whose file set has no version yet. */
  static FileSetTestCluster start(Path dir, String... fileSetSettings) throws Exception {
    return startWithMembers(dir, List.of("lb1", "lb2", "lb3"), fileSetSettings);
  }

  /**
   * Starts a cluster with the given members.
   *
   * @param names the member names; names that begin with "w" denote witnesses
   */
  static FileSetTestCluster startWithMembers(
      Path dir, List<String> names, String... fileSetSettings) throws Exception {
    return startWithMembers(dir, names, true, cluster -> {}, fileSetSettings);
  }

  /** Starts a cluster that has no VIP, so that {@code status} can exit with 0 under any leader. */
  static FileSetTestCluster startWithoutVip(Path dir) throws Exception {
    return startWithoutVip(dir, List.of("lb1", "lb2", "lb3"));
  }

  static FileSetTestCluster startWithoutVip(Path dir, List<String> names) throws Exception {
    return startWithMembers(dir, names, false, cluster -> {});
  }

  /** Starts a cluster without a VIP, in which {@code oldMembers} run the given release. */
  static FileSetTestCluster startMixed(
      Path dir, List<String> names, UnpackedDistribution release, List<String> oldMembers)
      throws Exception {
    return startWithMembers(
        dir,
        names,
        false,
        cluster ->
            oldMembers.forEach(name -> cluster.member(name).setInstalledDistribution(release)));
  }

  private static FileSetTestCluster startWithMembers(
      Path dir,
      List<String> names,
      boolean vip,
      Consumer<DaemonCluster> beforeStart,
      String... fileSetSettings)
      throws Exception {
    Path path = Files.createDirectory(dir.resolve(SET));
    CheckAndReloadControl.writeScripts(dir, path);
    BalancerNetwork network = BalancerNetwork.createWithBalancers(names.size());
    try {
      List<Host> hosts = new ArrayList<>();
      for (int i = 0; i < names.size(); i++) {
        NetworkNamespace balancer = network.namespaces().get(i);
        Path own = Files.createDirectory(dir.resolve(names.get(i) + "." + SET));
        Files.setPosixFilePermissions(own, PosixFilePermissions.fromString("rwxr-xr-x"));
        balancer.createPrivateBindMount(own, path);
        List<String> enter =
            balancer.createPrivateBindMount(
                CheckAndReloadControl.controlDirectoryOf(dir, names.get(i)),
                CheckAndReloadControl.controlMountPoint(dir));
        hosts.add(new Host(network.hosts().get(i).address(), enter));
      }
      String set =
          "files.sets.%s { path = \"%s\", check = [\"%s\"], reload = [\"%s\"], settle = 200 ms\n%s }"
              .formatted(
                  SET,
                  path,
                  dir.resolve("check"),
                  dir.resolve("reload"),
                  String.join("\n", fileSetSettings));
      ClusterSpec spec =
          ClusterSpec.inDirectory(dir)
              .setMemberNames(names.toArray(String[]::new))
              .onHosts(hosts)
              .enableTls()
              .addConfigLine(set);
      if (vip) {
        spec.addConfigLine("promotion.vip = [\"" + VIP + "\"]");
      }
      names.stream().filter(name -> name.startsWith("w")).forEach(spec::markAsWitness);
      FileSetTestCluster made = new FileSetTestCluster(dir, network, spec.build());
      beforeStart.accept(made.cluster);
      made.cluster.start();
      made.awaitLeader();
      return made;
    } catch (Exception | AssertionError e) {
      network.close();
      throw e;
    }
  }

  /**
   * Waits until all running members agree on a leader, and returns that leader. Its promotion may
   * be unfinished.
   */
  TestClusterMember awaitLeader() {
    return cluster.await(
        "a leader known to all",
        () -> {
          List<JsonNode> statuses = cluster.statuses();
          boolean agreed =
              statuses.size() == cluster.runningMembers().size()
                  && statuses.stream().allMatch(status -> status.path("quorum").asBoolean())
                  && statuses.stream().map(status -> status.path("leader")).distinct().count() == 1;
          return agreed
              ? cluster.runningMembers().stream()
                  .filter(each -> each.name().equals(statuses.get(0).path("leader").asText()))
                  .findFirst()
              : Optional.empty();
        });
  }

  /** Waits for a leader and returns all other members. */
  List<TestClusterMember> followers() {
    TestClusterMember leader = awaitLeader();
    return cluster.members().stream().filter(member -> member != leader).toList();
  }

  /** Returns the control for the member's check and reload scripts. */
  CheckAndReloadControl scriptControl(TestClusterMember member) {
    return new CheckAndReloadControl(CheckAndReloadControl.controlDirectoryOf(dir, member.name()));
  }

  /**
   * Returns one line for each successful reload, in order, with the member's name and the contents
   * of its file {@code main}.
   */
  List<String> readReloadLog() throws IOException {
    return CheckAndReloadControl.readReloadLog(dir);
  }

  /** Adds the VIP to the member's network namespace. */
  void assignVip(TestClusterMember member) throws IOException, InterruptedException {
    network.namespaces().get(cluster.members().indexOf(member)).addLoopbackAddress(VIP);
  }

  /** Bind-mounts a file over the path {@code at}, visible only to the given member. */
  void bindMountOn(TestClusterMember member, Path file, Path at)
      throws IOException, InterruptedException {
    network.namespaces().get(cluster.members().indexOf(member)).createPrivateBindMount(file, at);
  }

  void setConnected(TestClusterMember member, boolean connected)
      throws IOException, InterruptedException {
    network.setLinkUp(network.namespaces().get(cluster.members().indexOf(member)), connected);
  }

  /** Returns the member's private file set directory, as seen by the test process. */
  Path fileSetDirectory(TestClusterMember member) {
    return dir.resolve(member.name() + "." + SET);
  }

  /** Returns the path at which every daemon sees its own file set directory. */
  Path path() {
    return dir.resolve(SET);
  }

  /** Replaces a file by writing a temporary file and renaming it, as an editor does. */
  void edit(TestClusterMember member, String file, String text) throws IOException {
    Path temporary = Files.writeString(fileSetDirectory(member).resolve(".#" + file), text);
    Files.move(
        temporary,
        fileSetDirectory(member).resolve(file),
        StandardCopyOption.ATOMIC_MOVE,
        StandardCopyOption.REPLACE_EXISTING);
  }

  /**
   * Publishes the member's files with {@code ssyncdctl files write} and the given extra arguments.
   */
  ExternalCommand.ExitCodeAndOutput publish(TestClusterMember member, String... more) {
    List<String> words = new ArrayList<>(List.of("-o", "json", "files", "write", SET));
    words.addAll(List.of(more));
    return member.runCtl(words.toArray(String[]::new));
  }

  /**
   * Returns the type, mode, owner and content hash of each entry in the member's file set,
   * excluding {@code .ssyncd}.
   */
  SortedMap<String, String> readTree(TestClusterMember member) {
    try {
      return DirectoryTreeReader.read(fileSetDirectory(member));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Waits until all running balancers have the given text in the file, have identical trees, and
   * report being in sync. Returns the tree.
   */
  SortedMap<String, String> awaitEverywhere(String file, String text) {
    return awaitEverywhereIgnoring("", file, text);
  }

  /** Like {@link #awaitEverywhere}, but excludes the file {@code other} from the comparison. */
  SortedMap<String, String> awaitEverywhereIgnoring(String other, String file, String text) {
    cluster.awaitThat(
        file + " is " + text + " on all members, which are equal",
        () -> {
          List<TestClusterMember> running = runningBalancers();
          return running.stream().allMatch(member -> text.equals(readFile(member, file)))
              && running.stream().map(each -> readTreeWithout(other, each)).distinct().count() == 1
              && running.stream().allMatch(FileSetTestCluster::isQuiescent);
        });
    return readTreeWithout(other, runningBalancers().get(0));
  }

  /**
   * Returns whether the member is in sync and no version is in progress. A test that blocks a
   * script would otherwise block the wrong version.
   */
  private static boolean isQuiescent(TestClusterMember member) {
    JsonNode status = status(member);
    return status.path("equal").asBoolean() && status.path("coming").isNull();
  }

  /** Returns the contents of the member's conflict copies. */
  List<String> conflictCopyTexts(TestClusterMember member) throws IOException {
    Path conflictDirectory = fileSetDirectory(member).resolve(".ssyncd/aside");
    return Files.exists(conflictDirectory)
        ? DirectoryFileListing.readAllContents(conflictDirectory)
        : List.of();
  }

  private SortedMap<String, String> readTreeWithout(String file, TestClusterMember member) {
    SortedMap<String, String> tree = readTree(member);
    tree.remove(file);
    return tree;
  }

  private List<TestClusterMember> runningBalancers() {
    return cluster.runningMembers().stream()
        .filter(member -> !member.name().startsWith("w"))
        .toList();
  }

  /**
   * Returns the contents of a file in the member's file set, or an empty string if the file is
   * missing.
   */
  String readFile(TestClusterMember member, String file) {
    try {
      Path there = fileSetDirectory(member).resolve(file);
      return Files.exists(there) ? Files.readString(there) : "";
    } catch (IOException e) {
      return ""; // The file was deleted after the existence check.
    }
  }

  /**
   * Returns the file set's section of {@code files status}, or a missing node if the daemon does
   * not respond.
   */
  static JsonNode status(TestClusterMember member) {
    try {
      return member
          .sendRequest(ControlSocketClient.newRequest("files-status").put("set", SET))
          .result()
          .path("sets")
          .path(0);
    } catch (IOException e) {
      return MissingNode.getInstance(); // The daemon is starting or stopping.
    }
  }

  static JsonNode parseJsonOutput(ExternalCommand.ExitCodeAndOutput result) {
    try {
      assertThat(result.stdout()).as("%s", result).startsWith("{");
      return JSON.readTree(result.stdout());
    } catch (IOException e) {
      throw new AssertionError(result.toString(), e);
    }
  }

  @Override
  public void close() throws IOException, InterruptedException {
    cluster.members().forEach(member -> scriptControl(member).releaseBlockedCommands());
    cluster.close();
    network.close();
  }
}
