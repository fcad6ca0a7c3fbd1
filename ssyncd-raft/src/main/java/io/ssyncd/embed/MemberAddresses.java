package io.ssyncd.embed;

import io.ssyncd.log.LogConfig;
import java.util.Collection;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and checks the names and addresses that a program passes to {@link ClusterMember.Builder}.
 */
final class MemberAddresses {
  private static final Pattern NAME = Pattern.compile("[\\w.-]{1,63}");
  private static final Pattern MEMBER =
      Pattern.compile("([^=]+)=\\s*(?:\\[([^]\\s]+)]|([\\w.-]+)):([1-9]\\d{0,4})");
  private static final int MAX_PORT = 65_535;

  private MemberAddresses() {}

  static String requireName(String name) {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "The name \""
              + name
              + "\" must have 1 to 63 letters, digits, dots, hyphens or underscores.");
    }
    return name;
  }

  static SortedMap<String, LogConfig.MemberAddress> parse(Collection<String> members) {
    SortedMap<String, LogConfig.MemberAddress> parsed = new TreeMap<>();
    for (String member : members) {
      Matcher parts = MEMBER.matcher(member.strip());
      if (!parts.matches() || Integer.parseInt(parts.group(4)) > MAX_PORT) {
        throw new IllegalArgumentException(
            "The member \""
                + member
                + "\" must have the form NAME=HOST:PORT, such as n1=10.0.0.1:7777 or"
                + " n1=[fd00::1]:7777.");
      }
      String host = Objects.requireNonNullElse(parts.group(2), parts.group(3));
      LogConfig.MemberAddress address =
          new LogConfig.MemberAddress(host, Integer.parseInt(parts.group(4)));
      if (parsed.containsValue(address)
          || parsed.put(requireName(parts.group(1).strip()), address) != null) {
        throw new IllegalArgumentException(
            "The member \"" + member + "\" repeats the name or address of another member.");
      }
    }
    return parsed;
  }
}
