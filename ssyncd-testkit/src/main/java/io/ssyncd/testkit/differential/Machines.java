package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The web servers and the DNS server that both setups use. One HAProxy listens on the addresses of
 * all machines, and each response names the address and port that the request reached.
 */
final class Machines implements AutoCloseable {
  static final int HTTP_PORT = 8080;
  static final int SECOND_PORT = 8081;

  /** The highest machine number. It receives the clients that have no usable entry. */
  static final int SPARE = 210;

  private final String network;
  private final HaproxyProcess servers;
  private final NameServer names;
  private final Set<Integer> down = new TreeSet<>();
  private List<Integer> published = List.of();

  /** Configures the machines in a loopback network such as {@code 127.3.4.}, with the last dot. */
  Machines(Path directory, String network) throws IOException {
    this.network = network;
    this.servers = new HaproxyProcess(directory);
    this.names = new NameServer(address(SPARE));
    StringBuilder config =
        new StringBuilder(
            """
            global
                nbthread 1
                maxconn 1000
                stats socket %s/stats.sock level admin
            frontend machines
                mode http
                timeout client 90s
                http-request return status 503 if { dst -u 0 -m ip 192.0.2.1 }
                http-request return status 200 hdr X-Server %%[dst]:%%[dst_port] \
            hdr X-For "%%[req.hdr(X-Forwarded-For)]" hdr Set-Cookie "SID=%%[req.cook(SID)]"
            """
                .formatted(directory));
    for (int machine = 1; machine <= SPARE; machine++) {
      config.append(
          "    bind %s:%d-%d\n".formatted(address(machine), HTTP_PORT, ConfigFiles.BLOG.port()));
    }
    Files.writeString(servers.configFile(), config);
  }

  void start() throws IOException {
    servers.start();
  }

  String address(int machine) {
    return network + machine;
  }

  static int numberOf(String address) {
    return Integer.parseInt(address.substring(address.lastIndexOf('.') + 1));
  }

  String nameServer() {
    return address(SPARE) + ":" + names.port();
  }

  void publishInDns(List<Integer> machines) throws IOException {
    List<InetAddress> addresses = new ArrayList<>();
    for (int machine : machines) {
      addresses.add(InetAddress.getByName(address(machine)));
    }
    names.setAddresses(addresses);
    published = machines;
  }

  List<Integer> publishedInDns() {
    return published;
  }

  /** A machine that is down answers requests and health checks with 503. */
  void setDown(int machine, boolean isDown) throws IOException {
    if (isDown ? down.add(machine) : down.remove(machine)) {
      String response = servers.command((isDown ? "add" : "del") + " acl #0 " + address(machine));
      if (!response.isBlank()) {
        throw new IOException("Machine " + machine + " did not change its state: " + response);
      }
    }
  }

  boolean isDown(int machine) {
    return down.contains(machine);
  }

  void recoverAll() throws IOException {
    for (int machine : List.copyOf(down)) {
      setDown(machine, false);
    }
  }

  @Override
  public void close() throws IOException {
    servers.close();
    names.close();
  }
}
