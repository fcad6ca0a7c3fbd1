package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A file as {@code show map} or {@code show acl} lists it without arguments.
 *
 * @param version the number of the current version
 */
record MapListing(String id, String name, String version) {
  private static final Pattern LINE =
      Pattern.compile("(?md)^(-?\\d+) \\((.+?)\\) pattern loaded from file '.* curr_ver=(\\d+)");

  static List<MapListing> read(AdminSocket socket) throws IOException, InterruptedException {
    return LINE.matcher(String.join("\n", socket.runAll(List.of("show map", "show acl"))))
        .results()
        .map(line -> new MapListing(line.group(1), line.group(2), line.group(3)))
        .toList();
  }
}
