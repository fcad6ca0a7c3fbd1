package io.ssyncd.node.peer;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The TCP ports on which a proxy listens for clients on other hosts.
 *
 * @param whyUnknown a clause that says why ports may be missing; empty if the list is complete
 */
public record ClientPorts(List<Range> ranges, String whyUnknown) {
  public static final ClientPorts NONE = new ClientPorts(List.of(), "");

  private static final Pattern LOOPBACK = Pattern.compile("127\\.[0-9.]+|localhost|\\[?::1]?");
  private static final Pattern ADDRESS = Pattern.compile("(.*):(\\d{1,5})(?:-(\\d{1,5}))?");

  /** Is implemented by the endpoints of proxies. */
  public interface Source {
    /** Thread-safe; never blocks. */
    ClientPorts clientPorts();
  }

  /** The ports of one listener, including both ends. */
  public record Range(int first, int last) {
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
    List<Range> ranges = new ArrayList<>();
    String whyUnknown = "";
    for (String address : addresses) {
      Matcher parts = ADDRESS.matcher(address);
      if (!parts.matches()) {
        whyUnknown = "a listener's address names no port";
      } else if (!LOOPBACK.matcher(parts.group(1)).matches()) {
        int first = Integer.parseInt(parts.group(2));
        ranges.add(
            new Range(first, parts.group(3) == null ? first : Integer.parseInt(parts.group(3))));
      }
    }
    return new ClientPorts(List.copyOf(ranges), whyUnknown);
  }
}
