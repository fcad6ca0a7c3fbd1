package io.ssyncd.embed;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.net.HostPort;
import java.util.Collection;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * Parses and checks the names and addresses that a program passes to {@link ClusterMember.Builder}.
 */
final class MemberAddresses {
  private static final Pattern NAME = Pattern.compile("[\\w.-]{1,63}");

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
      int equalsSign = member.indexOf('=');
      LogConfig.MemberAddress address =
          parseAddress(member.substring(equalsSign + 1))
              .filter(unused -> equalsSign > 0)
              .orElseThrow(
                  () ->
                      new IllegalArgumentException(
                          "The member \""
                              + member
                              + "\" must have the form NAME=HOST:PORT, such as n1=10.0.0.1:7777 or"
                              + " n1=[fd00::1]:7777."));
      if (parsed.containsValue(address)
          || parsed.put(requireName(member.substring(0, equalsSign).strip()), address) != null) {
        throw new IllegalArgumentException(
            "The member \"" + member + "\" repeats the name or address of another member.");
      }
    }
    return parsed;
  }

  static LogConfig.MemberAddress parseListenAddress(String text) {
    return parseAddress(text)
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "The listen address \""
                        + text
                        + "\" must have the form HOST:PORT, such as 0.0.0.0:7777 or [::]:7777."));
  }

  private static Optional<LogConfig.MemberAddress> parseAddress(String text) {
    return HostPort.parse(text.strip(), 1)
        .map(at -> new LogConfig.MemberAddress(at.host(), at.port()));
  }
}
