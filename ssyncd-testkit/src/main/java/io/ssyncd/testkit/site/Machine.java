package io.ssyncd.testkit.site;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** One host with HAProxy and keepalived, and its own /etc, /run and /var/lib. */
final class Machine {
  final int index;
  final Path directory;
  private final NetworkNamespace namespace;
  private final List<Process> processes = new ArrayList<>();
  private volatile boolean up;
  private boolean removed;
  private @Nullable Process proxy;
  private @Nullable Process keepalived;

  Machine(int index, Path siteDirectory, NetworkNamespace namespace) throws IOException {
    this.index = index;
    this.directory = Files.createDirectories(siteDirectory.resolve("lb" + (index + 1)));
    this.namespace = namespace;
  }

  void mountFileSystems() throws IOException {
    shell(
        """
        cd '%s'
        mount -t tmpfs tmpfs "$PWD"
        cd "$PWD"
        for top in etc var/lib; do
          mkdir -p upper/$top work/$top
          mount -t overlay -o lowerdir=/$top,upperdir=upper/$top,workdir=work/$top overlay /$top
        done
        for own in /etc/ssyncd /etc/haproxy /etc/keepalived /var/lib/haproxy /var/lib/ssyncd; do
          mkdir -p $own
          mount -t tmpfs -o mode=755,size=4g tmpfs $own
        done
        chmod 700 /var/lib/ssyncd
        """
            .formatted(Files.createDirectory(directory.resolve("overlay"))));
  }

  /** Connects the host, and gives it an empty /run and a new boot ID. */
  void powerOn() {
    shell(
        """
        mount -t tmpfs -o mode=755 tmpfs /run
        mkdir /run/netns /run/haproxy /run/keepalived /run/ssyncd /run/tmp
        ln -s /proc/%d/ns/net /run/netns/%s
        cat /proc/sys/kernel/random/uuid >/run/boot_id
        mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
        ip address flush dev eth0
        ip address add 10.0.0.%d/24 dev eth0
        ip link set eth0 up
        ip route add 10.1.0.0/24 via %s
        """
            .formatted(namespace.namespaceHolderPid(), this, index + 1, Site.ROUTER));
    up = true;
  }

  /** Call this before killing the processes, so that the other hosts receive no TCP reset. */
  void disconnect() {
    shell("ip link set eth0 down");
    up = false;
  }

  void startProxy() throws IOException, InterruptedException {
    proxy =
        start(
            "haproxy",
            enter(
                HaproxyProcess.PROGRAM,
                "-W",
                "-db",
                "-f",
                "/etc/haproxy/haproxy.cfg",
                "-p",
                "/run/haproxy.pid"));
    Site.await("HAProxy listens on " + this, () -> listensOn(80));
  }

  void killProxy() throws IOException, InterruptedException {
    kill(Objects.requireNonNull(proxy));
    Site.await("HAProxy has exited on " + this, () -> !listensOn(80));
  }

  /** keepalived enters the network namespace itself, after it has subscribed to process events. */
  void startKeepalived() throws IOException {
    List<String> command =
        enter(
            "env",
            "TMPDIR=/run/tmp",
            "PATH=/etc/keepalived:/usr/sbin:/usr/bin:/sbin:/bin",
            ExternalCommand.findExecutable("keepalived").orElseThrow().toString(),
            "--dont-fork",
            "--log-console",
            "--no-syslog",
            "--log-detail",
            "--vrrp");
    command.remove("--net");
    keepalived = start("keepalived", command);
  }

  void stallKeepalived() {
    long vrrp = Objects.requireNonNull(keepalived).children().findFirst().orElseThrow().pid();
    shell("kill -STOP %1$d; sleep 0.2; kill -CONT %1$d".formatted(vrrp));
  }

  /** Shrinks the data disk first, so that little has to be written. */
  void fillDisk() {
    shell(
        """
        cd /var/lib/ssyncd
        until mount -o remount,size=$(($(df -k --output=used . | tail -n 1) + 64))k "$PWD"; do sleep 0.1; done
        LC_ALL=C cat /dev/zero 2>&1 >filler | grep 'No space left'
        """);
  }

  void freeDisk() {
    shell("rm /var/lib/ssyncd/filler; mount -o remount,size=4g /var/lib/ssyncd");
  }

  boolean isUp() {
    return up;
  }

  boolean proxyRuns() {
    return proxy != null && proxy.isAlive();
  }

  boolean holdsVip() throws IOException {
    return up && Files.readString(proc("net/fib_trie")).contains(" " + Site.VIP + "\n");
  }

  boolean listensOn(int port) throws IOException, InterruptedException {
    return !namespace.run("ss", "-Hltn", "sport", "=", ":" + port).isEmpty();
  }

  String showTable() throws IOException {
    return command("show table shop");
  }

  boolean hasSession(String cookie) throws IOException {
    return command("show table shop key " + cookie).contains(" key=");
  }

  private String command(String line) throws IOException {
    try (SocketChannel admin =
        SocketChannel.open(UnixDomainSocketAddress.of(path("/run/haproxy/admin.sock")))) {
      admin.write(StandardCharsets.US_ASCII.encode(line + "\n"));
      return new String(Channels.newInputStream(admin).readAllBytes(), StandardCharsets.US_ASCII);
    }
  }

  /** Returns the path by which the drill reaches a file of this host. */
  Path path(String absolute) {
    return proc("root" + absolute);
  }

  private Path proc(String file) {
    return Path.of("/proc/" + namespace.namespaceHolderPid(), file);
  }

  /** Returns a command line that runs the command on this host. */
  List<String> enter(String... command) {
    List<String> line =
        new ArrayList<>(
            List.of(
                "nsenter",
                "-t",
                Long.toString(namespace.namespaceHolderPid()),
                "--mount",
                "--net",
                "--"));
    line.addAll(List.of(command));
    return line;
  }

  void shell(String script) {
    ExternalCommand.run(enter("sh", "-ec", "umask 022\n" + script)).assertSuccess();
  }

  synchronized Process start(String logName, List<String> command) throws IOException {
    if (removed) {
      throw new IOException("The host " + this + " has been removed.");
    }
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(
                ProcessBuilder.Redirect.appendTo(directory.resolve(logName + ".log").toFile()))
            .start();
    processes.removeIf(each -> !each.isAlive());
    processes.add(process);
    return process;
  }

  static void kill(Process process) {
    if (process.isAlive()) {
      List<ProcessHandle> descendants = process.descendants().toList();
      process.destroyForcibly();
      descendants.forEach(ProcessHandle::destroyForcibly);
      process.onExit().join();
    }
  }

  synchronized void killAll() {
    processes.forEach(Machine::kill);
  }

  synchronized void remove() {
    removed = true;
    killAll();
  }

  @Override
  public String toString() {
    return "lb" + (index + 1);
  }
}
