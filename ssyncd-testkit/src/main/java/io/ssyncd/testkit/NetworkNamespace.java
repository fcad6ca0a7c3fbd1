package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import jnr.ffi.LibraryLoader;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A private network namespace for a test, with its own firewall and xt_recent tables. Requires
 * root, ip and iptables-legacy.
 *
 * <p>A child process keeps the namespace open, and its /proc/PID directory makes the tables
 * accessible from outside. The child reads a pipe from this JVM, so it exits when this JVM does.
 */
public final class NetworkNamespace implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NetworkNamespace.class);
  private static final AtomicInteger NUMBERS = new AtomicInteger();

  private final String name;
  private final Process holder;

  private NetworkNamespace(String name, Process holder) {
    this.name = name;
    this.holder = holder;
  }

  /** Creates a network namespace and brings its loopback interface up. */
  public static NetworkNamespace create() throws IOException, InterruptedException {
    String name = "ssyncd" + ProcessHandle.current().pid() + "-" + NUMBERS.incrementAndGet();
    runOutsideNamespace(List.of("ip", "netns", "add", name));
    try {
      Process holder =
          new ProcessBuilder("ip", "netns", "exec", name, "cat").redirectErrorStream(true).start();
      NetworkNamespace created = new NetworkNamespace(name, holder);
      created.awaitNamespaceHolderProcess();
      created.run("ip", "link", "set", "lo", "up");
      return created;
    } catch (IOException | InterruptedException | RuntimeException e) {
      runOutsideNamespace(List.of("ip", "netns", "del", name));
      throw e;
    }
  }

  /**
   * Returns whether this process runs as root, which is required to create namespaces and read
   * their xt_recent tables.
   */
  public static boolean isRunningAsRoot() {
    try {
      boolean root =
          Integer.valueOf(0).equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
      if (!root) {
        log.warn("NOT RUN: network namespaces and real xt_recent tables need root");
      }
      return root;
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  /** Returns the namespace's name for {@code ip netns}. */
  public String name() {
    return name;
  }

  /** Returns the pid of the process that keeps the namespace open. */
  public long namespaceHolderPid() {
    return holder.pid();
  }

  /**
   * Mounts a private /tmp for commands that run with the returned prefix.
   *
   * @param tmp the directory that those commands see as /tmp, instead of the host's /tmp
   * @return the command prefix that enters this host's network and mount namespaces, as for {@link
   *     Host#commandPrefix}
   */
  public List<String> mountPrivateTmpDirectory(Path tmp) throws IOException, InterruptedException {
    return createPrivateBindMount(tmp, Path.of("/tmp"));
  }

  /**
   * Bind-mounts a directory in the mount namespace that accompanies this network namespace.
   * Simulated hosts can thus have different files at the same path.
   *
   * @return the command prefix that enters both namespaces, as for {@link Host#commandPrefix}
   */
  public List<String> createPrivateBindMount(Path directory, Path mountPoint)
      throws IOException, InterruptedException {
    List<String> enter =
        List.of("nsenter", "-t", Long.toString(namespaceHolderPid()), "-n", "-m", "--");
    List<String> mount = new ArrayList<>(enter);
    mount.addAll(List.of("mount", "--bind", directory.toString(), mountPoint.toString()));
    runOutsideNamespace(mount);
    return enter;
  }

  public Path recentTablesDirectory() {
    return Path.of("/proc", Long.toString(namespaceHolderPid()), "net", "xt_recent");
  }

  /**
   * Creates an xt_recent table by adding a rule that records the sender of each UDP packet to the
   * discard port.
   */
  public void createRecentTable(String table, boolean v6) throws IOException, InterruptedException {
    addOrDeleteXtRecentRule("-A", table, v6);
  }

  /** Deletes the table's firewall rule, which also removes the xt_recent table. */
  public void dropRecentTable(String table, boolean v6) throws IOException, InterruptedException {
    addOrDeleteXtRecentRule("-D", table, v6);
  }

  private void addOrDeleteXtRecentRule(String iptablesOperation, String table, boolean v6)
      throws IOException, InterruptedException {
    run(
        v6 ? "ip6tables-legacy" : "iptables-legacy",
        "-w",
        iptablesOperation,
        "INPUT",
        "-p",
        "udp",
        "--dport",
        "9",
        "-m",
        "recent",
        "--set",
        "--name",
        table,
        "--rsource");
  }

  /** Adds an IP address to the loopback interface, so that packets can be sent from it. */
  public void addLoopbackAddress(String address) throws IOException, InterruptedException {
    boolean v6 = address.indexOf(':') >= 0;
    List<String> command = new ArrayList<>(List.of("ip", "addr", "replace"));
    command.add(address + (v6 ? "/128" : "/32"));
    command.addAll(List.of("dev", "lo"));
    if (v6) {
      command.add("nodad");
    }
    run(command.toArray(String[]::new));
  }

  /** Sends UDP packets from a local address to the discard port of the same address. */
  public void sendUdpPacketsToSelf(String address, int count)
      throws IOException, InterruptedException {
    run(
        "bash",
        "-c",
        "for i in $(seq " + count + "); do echo > /dev/udp/" + address + "/9 || true; done");
  }

  /**
   * Runs a program in the namespace and waits for it to exit.
   *
   * @return the program's output
   * @throws IOException if the program fails; the message includes its output
   */
  public String run(String... command) throws IOException, InterruptedException {
    List<String> inside = new ArrayList<>(List.of("ip", "netns", "exec", name));
    inside.addAll(List.of(command));
    return runOutsideNamespace(inside);
  }

  /**
   * Runs the task on a new thread inside the namespace. Sockets and processes that the task opens
   * stay in the namespace, even when other threads use them.
   */
  public <T> T callInNamespace(Callable<T> action) throws IOException, InterruptedException {
    FutureTask<T> task =
        new FutureTask<>(
            () -> {
              moveCurrentThreadIntoNamespace();
              return action.call();
            });
    new Thread(task, "in-" + name).start();
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw new IOException("in namespace " + name + ": " + e.getCause(), e.getCause());
    }
  }

  /** Moves the calling thread into the namespace permanently, using {@code setns(2)}. */
  private void moveCurrentThreadIntoNamespace() throws IOException {
    int fd = LibC.CALLS.open("/run/netns/" + name, 0);
    if (fd < 0 || LibC.CALLS.setns(fd, LibC.NETWORK) != 0) {
      throw new IOException("cannot be entered");
    }
    LibC.CALLS.close(fd);
  }

  /**
   * The libc functions needed to enter a namespace. The interface must be public because jnr-ffi
   * generates its implementation.
   */
  public interface LibC {
    /** The libc binding, loaded on first use. */
    LibC CALLS = LibraryLoader.create(LibC.class).load("c");

    /** The {@code CLONE_NEWNET} flag, which selects a network namespace in {@code setns(2)}. */
    int NETWORK = 0x40000000;

    int open(String path, int flags);

    int setns(int fd, int type);

    int close(int fd);
  }

  @Override
  public void close() throws IOException, InterruptedException {
    holder.destroyForcibly().waitFor();
    runOutsideNamespace(List.of("ip", "netns", "del", name));
  }

  /**
   * Waits until {@code ip netns exec} has entered the namespace and started the process that keeps
   * it open.
   */
  private void awaitNamespaceHolderProcess() throws IOException {
    Path ours = Files.readSymbolicLink(Path.of("/proc/self/ns/net"));
    org.awaitility.Awaitility.await("a process in namespace " + name)
        .atMost(10, TimeUnit.SECONDS)
        .ignoreExceptions()
        .until(() -> !holder.isAlive() || hasHolderProcessEnteredNamespace(ours));
    if (!holder.isAlive()) {
      byte[] output = holder.getInputStream().readAllBytes();
      throw new IOException(
          "no process in namespace " + name + ": " + new String(output, StandardCharsets.UTF_8));
    }
  }

  private boolean hasHolderProcessEnteredNamespace(Path testJvmNamespace) throws IOException {
    Path process = Path.of("/proc", Long.toString(namespaceHolderPid()));
    return !Files.readSymbolicLink(process.resolve("ns").resolve("net")).equals(testJvmNamespace)
        && Files.readString(process.resolve("comm")).startsWith("cat");
  }

  private static String runOutsideNamespace(List<String> command)
      throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    process.getOutputStream().close();
    String output =
        new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
    int status = process.waitFor();
    if (status != 0) {
      throw new IOException(String.join(" ", command) + " ended with " + status + ": " + output);
    }
    return output;
  }
}
