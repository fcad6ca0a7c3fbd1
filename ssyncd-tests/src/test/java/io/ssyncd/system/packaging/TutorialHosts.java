package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.system.Runbook;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The tutorial's six Debian hosts, with its example addresses on an isolated bridge. Scripts
 * simulate {@code editor} and {@code systemctl}, and this class simulates {@code scp}.
 */
final class TutorialHosts implements AutoCloseable {
  static final String PAGE = "getting-started/tutorial.md";
  static final List<String> BALANCERS = List.of("lb1", "lb2", "lb3");

  /** Further addresses of the host {@code ca}, from which a test can act as different clients. */
  static final List<String> CLIENTS = IntStream.range(20, 30).mapToObj(i -> "10.0.0." + i).toList();

  private static final Logger log = LoggerFactory.getLogger(TutorialHosts.class);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String RESTART = "systemctl restart ";
  private static final List<String> NAMES = List.of("lb1", "lb2", "lb3", "ca", "web1", "web2");
  private static final List<Integer> HOST_NUMBERS = List.of(1, 2, 3, 4, 11, 12);

  /**
   * Saves time by installing Java once and skipping the class archives. The other packages are only
   * downloaded, because the bridge has no route to Debian's archive.
   */
  private static final String PREPARE =
      """
      set -e
      apt-get install --no-install-recommends default-jre-headless
      apt-get install --download-only conntrack haproxy keepalived nftables curl busybox nano
      # The simulated systemctl needs every EnvironmentFile of a unit, even an optional one.
      install -D -m 644 /dev/null /etc/sysconfig/haproxy
      mkdir -p /usr/share/ssyncd/lib
      cd /usr/share/ssyncd/lib
      echo exit >archive.sh
      dpkg-divert --no-rename --divert $PWD/archive.not --add $PWD/archive.sh
      echo 'Acquire::Retries "0";' >/etc/apt/apt.conf.d/99offline
      """;

  private final BalancerNetwork network;
  private final Map<String, DebianHost> hosts = new LinkedHashMap<>();
  private final List<String> responses = new ArrayList<>();

  TutorialHosts(Path dir, List<Path> bare) throws IOException, InterruptedException {
    List<Path> layers;
    try (DebianHost base = new DebianHost(dir.resolve("base"), bare)) {
      base.run(PREPARE).assertSuccess();
      layers = base.layers();
    }
    network = BalancerNetwork.createWithBalancers(NAMES.size());
    for (int i = 0; i < NAMES.size(); i++) {
      NetworkNamespace namespace = network.namespaces().get(i);
      namespace.run("ip", "-4", "addr", "flush", "dev", "eth0");
      for (String subnet : List.of("10.0.0.", "10.1.0.")) {
        namespace.run("ip", "addr", "add", subnet + HOST_NUMBERS.get(i) + "/24", "dev", "eth0");
      }
      // Disable forwarding explicitly, because a new namespace inherits this setting from the
      // machine.
      namespace.run("sysctl", "-qw", "net.ipv4.ip_forward=0");
      String name = NAMES.get(i);
      if (name.equals("ca")) {
        for (String client : CLIENTS) {
          namespace.run("ip", "addr", "add", client + "/24", "dev", "eth0");
        }
      }
      DebianHost host =
          new DebianHost(dir.resolve(name), layers, network.hosts().get(i).commandPrefix());
      hosts.put(name, host);
      Files.writeString(host.path("/etc/hostname"), name + "\n");
      Files.copy(
          Path.of("src/test/resources/debian/tutorial-editor"),
          host.path("/usr/local/bin/editor"),
          StandardCopyOption.COPY_ATTRIBUTES);
    }
    Path built = DebianPackage.fromCurrentBuild("ssyncd").file();
    for (String name : List.of("lb1", "lb2", "lb3", "ca")) {
      Files.copy(built, host(name).path("/root/" + built.getFileName()));
    }
  }

  /** Returns the hosts that a prompt of the tutorial stands for. */
  static List<String> hostsForPrompt(String prompt) {
    return switch (prompt) {
      case "all" -> BALANCERS;
      case "web" -> List.of("web1", "web2");
      default -> List.of(prompt);
    };
  }

  DebianHost host(String name) {
    return Objects.requireNonNull(hosts.get(name), name);
  }

  /** Returns the responses to the tutorial's HTTP requests, in order. */
  List<String> responses() {
    return List.copyOf(responses);
  }

  /** Returns the balancers that hold the VIP. */
  List<String> vipHolders() {
    return BALANCERS.stream()
        .filter(
            name -> host(name).run("hostname -I").assertSuccess().stdout().contains("10.0.0.100 "))
        .toList();
  }

  /** Waits until the cluster is healthy, which includes that every balancer's tables are filled. */
  void awaitHealthy() {
    BALANCERS.forEach(name -> retryUntilSuccess(host(name), "ssyncdctl health"));
  }

  /** Waits until the output of a command contains all the given texts. */
  static void awaitOutput(DebianHost host, String command, Iterable<String> texts) {
    await(command)
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(host.run(command).stdout()).contains(texts));
  }

  /** Runs a line of the tutorial on each of its hosts. */
  void run(Runbook.Line line) {
    for (String name : hostsForPrompt(line.host())) {
      log.info("{}# {}", name, line.command());
      run(host(name), line.command());
    }
  }

  /** Where the tutorial tells the reader to wait, this waits for the expected state instead. */
  private void run(DebianHost host, String command) {
    if (command.startsWith("scp -p ")) {
      copy(host, command);
    } else if (command.equals("ssyncdctl health") || command.equals("ssyncdctl status")) {
      log.info("{}", retryUntilSuccess(host, command));
    } else if (command.equals("ssyncdctl switch master")) {
      log.info("{}", retryUntilSuccess(host, command));
      await("lb1 holds the VIP").atMost(TIMEOUT).until(this::vipHolders, List.of("lb1")::equals);
    } else if (command.equals("ssyncdctl show nft")) {
      awaitOutput(host, command, List.of("10.0.0.2 ", "10.0.0.3 ", "10.0.0.4 "));
    } else if (command.equals("ssyncdctl show haproxy --reveal")) {
      awaitOutput(host, command, List.of("alice", "server=" + responses.get(0)));
    } else if (command.startsWith(RESTART)) {
      // The simulated systemctl restarts only one unit at a time.
      for (String unit : command.substring(RESTART.length()).split(" ", -1)) {
        host.run(RESTART + unit).assertSuccess();
      }
    } else if (command.startsWith("systemctl kill ")) {
      host.run(command).assertSuccess();
      await("another balancer holds the VIP")
          .atMost(TIMEOUT)
          .until(this::vipHolders, holders -> holders.size() == 1 && !holders.contains("lb1"));
      host.run("systemctl start ssyncd").assertSuccess();
    } else if (command.contains(" http://")) {
      responses.add(host.run(command).assertSuccess().stdout().strip());
    } else {
      host.run(command).assertSuccess();
    }
  }

  private static String retryUntilSuccess(DebianHost host, String command) {
    return await(command)
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .until(() -> host.run(command), result -> result.exitCode() == 0)
        .stdout();
  }

  /** Does the work of {@code scp -p FILE... HOST:DIRECTORY}. */
  private void copy(DebianHost from, String scp) {
    int lastWord = scp.lastIndexOf(' ');
    String[] target = scp.substring(lastWord + 1).split(":", 2);
    String cp = scp.substring(1, lastWord) + " " + host(target[0]).path(target[1]);
    ExternalCommand.run(List.of("sh", "-c", "cd " + from.path("/root") + " && " + cp))
        .assertSuccess();
  }

  @Override
  public void close() throws IOException, InterruptedException {
    hosts.values().forEach(DebianHost::close);
    network.close();
  }
}
