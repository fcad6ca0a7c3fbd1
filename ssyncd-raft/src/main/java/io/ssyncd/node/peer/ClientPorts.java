package io.ssyncd.node.peer;

import io.ssyncd.log.net.IpLiterals;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The TCP ports on which a proxy listens for clients on other hosts.
 *
 * @param whyUnknown a clause that says why ports may be missing; empty if the list is complete
 */
public record ClientPorts(List<Range> ranges, String whyUnknown) {
  private static final Pattern LOOPBACK = Pattern.compile("127\\.[0-9.]+|localhost|\\[?::1]?");
  private static final Pattern ADDRESS = Pattern.compile("(.*):(\\d{1,5})(?:-(\\d{1,5}))?");

  /** Is implemented by the endpoints of proxies. */
  public interface Source {
    /** Thread-safe; never blocks. */
    ClientPorts clientPorts();
  }

  /**
   * The ports of one frontend, including both ends.
   *
   * @param hosts the addresses on which it binds them, as the configuration spells them
   */
  public record Range(int first, int last, List<String> hosts) {
    /** Returns true also for a listener with a host name, because this method must not block. */
    public boolean mayListenOn(InetAddress address) {
      return hosts.stream()
          .anyMatch(
              own ->
                  IpLiterals.parse(own)
                      .map(ip -> ip.isAnyLocalAddress() || ip.equals(address))
                      .orElse(true));
    }

    public boolean contains(int port) {
      return first <= port && port <= last;
    }

    @Override
    public String toString() {
      return first == last ? Integer.toString(first) : first + "-" + last;
    }
  }

  public static ClientPorts unknown(String why) {
    return new ClientPorts(List.of(), why);
  }

  /** Parses addresses of the form HOST:PORT or HOST:FIRST-LAST, and omits those on loopback. */
  public static ClientPorts parse(List<String> addresses) {
    return parseFrontends(addresses.stream().map(List::of).toList());
  }

  /** Like {@link #parse}, with one list of addresses for each frontend. */
  public static ClientPorts parseFrontends(List<List<String>> frontends) {
    List<Range> ranges = new ArrayList<>();
    String whyUnknown = "";
    for (List<String> addresses : frontends) {
      Map<List<Integer>, List<String>> hostsByPorts = new LinkedHashMap<>();
      for (String address : addresses) {
        Matcher parts = ADDRESS.matcher(address);
        if (!parts.matches()) {
          whyUnknown = "a listener's address names no port";
        } else if (!LOOPBACK.matcher(parts.group(1)).matches()) {
          int first = Integer.parseInt(parts.group(2));
          int last = parts.group(3) == null ? first : Integer.parseInt(parts.group(3));
          hostsByPorts
              .computeIfAbsent(List.of(first, last), unused -> new ArrayList<>())
              .add(parts.group(1));
        }
      }
      hostsByPorts.forEach(
          (ports, hosts) -> ranges.add(new Range(ports.get(0), ports.get(1), hosts)));
    }
    return new ClientPorts(List.copyOf(ranges), whyUnknown);
  }
}
