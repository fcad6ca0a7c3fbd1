package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/**
 * The processes of both setups, in a loopback network of their own. The daemons and the machines
 * serve many rounds. Requires root, because the guide's HAProxy uses a chroot.
 */
final class Testbed implements AutoCloseable {
  static final int BALANCERS = 3;

  private static final int FIRST_PLAIN_HOST = 221;
  private static final int FIRST_SSYNCD_HOST = 231;

  final Machines machines;
  final Members members;
  final RequestSender sender;
  final List<Balancer> plain = new ArrayList<>();
  final List<Balancer> ssyncd = new ArrayList<>();
  final Path certificate;

  private final Path directory;
  private final ExecutorService threads = Executors.newCachedThreadPool();

  /** Writes the configurations, and starts no process. */
  Testbed(Path directory, Recipe recipe, boolean busyHost) throws IOException {
    this.directory = directory;
    String network = Host.createLoopbackHosts(1).get(0).address().replaceAll("\\d+$", "");
    machines = new Machines(directory.resolve("machines"), network);
    StringBuilder peers = new StringBuilder();
    for (int i = 0; i < BALANCERS; i++) {
      peers.append("    peer lb%d %s%d:10000\n".formatted(i + 1, network, FIRST_PLAIN_HOST + i));
    }
    List<String> daemonSections = new ArrayList<>();
    for (int i = 0; i < BALANCERS; i++) {
      Path home = directory.resolve("plain" + (i + 1));
      String global =
          "    stats socket %s/stats.sock level admin\n    localpeer lb%d\n".formatted(home, i + 1);
      plain.add(
          new Balancer(
              home,
              network + (FIRST_PLAIN_HOST + i),
              new ConfigFiles.Setup(global, peers.toString(), "", "", /* sums= */ false)));

      Path chroot = directory.resolve("haproxy" + (i + 1));
      ssyncd.add(
          new Balancer(
              chroot,
              network + (FIRST_SSYNCD_HOST + i),
              new ConfigFiles.Setup(
                  recipe.relocate(recipe.global(), chroot),
                  recipe.relocate(recipe.peers(), chroot),
                  recipe.httpHold(),
                  recipe.tcpHold(),
                  recipe.active())));
      allowEveryoneToEnter(chroot);
      recipe.installHold(chroot);
      if (recipe.needsChrootLink()) {
        linkChrootToItself(chroot);
      }
      daemonSections.add(recipe.relocate(recipe.daemon(), chroot));
    }
    members = new Members(directory, daemonSections, recipe.active(), busyHost);
    Path tls = directory.resolve("tls");
    certificate =
        Files.writeString(
            directory.resolve("site.pem"),
            Files.readString(tls.resolve("lb1.crt")) + Files.readString(tls.resolve("lb1.key")));
    sender = new RequestSender(tls.resolve("ca.crt"));
  }

  /** The link is relative, so that it never points to the host's root directory. */
  private static void linkChrootToItself(Path chroot) throws IOException {
    Path link = chroot;
    Path parent = chroot;
    for (Path name : chroot) {
      parent = Files.createDirectories(link);
      allowEveryoneToEnter(parent);
      link = parent.resolve(name);
    }
    Files.createSymbolicLink(link, parent.relativize(chroot));
  }

  private static void allowEveryoneToEnter(Path path) throws IOException {
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  Path directory() {
    return directory;
  }

  List<Balancer> runningBalancers() {
    return Stream.concat(plain.stream(), ssyncd.stream()).filter(Balancer::isRunning).toList();
  }

  <T> Future<T> submit(Callable<T> task) {
    return threads.submit(task);
  }

  static <T> T join(Future<T> task) {
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("The drill was interrupted.", e);
    }
  }

  /** An action on the balancers of one setup. */
  interface SetupAction {
    void run(List<Balancer> balancers) throws IOException;
  }

  /** Runs the action on both setups concurrently, and waits for both even if one fails. */
  void onBothSetups(SetupAction action) throws IOException {
    Future<List<Balancer>> other =
        submit(
            () -> {
              action.run(plain);
              return plain;
            });
    try {
      action.run(ssyncd);
    } finally {
      join(other);
    }
  }

  /** Saves the state of all processes, for the diagnosis of a failed round. */
  void saveState(Path target) throws IOException {
    Files.createDirectories(target);
    Files.writeString(target.resolve("members.txt"), members.describe());
    for (Balancer balancer : runningBalancers()) {
      balancer.saveState(target);
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
    members.close();
    plain.forEach(Balancer::close);
    ssyncd.forEach(Balancer::close);
    try {
      machines.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
