package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The entries that {@code show map} has listed, each with the reference that selects it. */
record MapDump(List<MapEntry> entries, List<String> references, long checksum) {
  /** Allows for the references. */
  private static final int MAX_BYTES = 2 * MapContents.MAX_BYTES;

  /**
   * Reads a map. A line without a reference continues an entry that has a line break.
   *
   * @param version such as {@code @1}, or empty for the current version
   * @param keysWithBlanks tells where such a key ends, which the output does not show
   */
  static MapDump read(
      AdminSocket socket, MapCommands commands, String version, Set<String> keysWithBlanks)
      throws IOException, InterruptedException {
    String output = socket.dump(commands.versioned("show", version), MAX_BYTES);
    if (output == null || !(output.isEmpty() || output.startsWith("0x"))) {
      throw new IOException(commands.name() + " is too large, or HAProxy does not list it");
    }
    List<MapEntry> entries = new ArrayList<>();
    List<String> references = new ArrayList<>();
    for (int start = 0, end; start < output.length(); start = end + 1) {
      end = output.indexOf("\n0x", start);
      end = end < 0 ? output.length() - 1 : end;
      int blank = output.indexOf(' ', start);
      if (blank > 0 && blank < end) {
        references.add(output.substring(start, blank));
        entries.add(split(output.substring(blank + 1, end), commands.acl(), keysWithBlanks));
      }
    }
    return new MapDump(entries, references, AdminSocket.checksumOf(output));
  }

  private static MapEntry split(String text, boolean acl, Set<String> keysWithBlanks) {
    int keyEnd = acl ? -1 : text.indexOf(' ');
    for (int blank = keyEnd;
        blank >= 0 && !keysWithBlanks.isEmpty();
        blank = text.indexOf(' ', blank + 1)) {
      keyEnd = keysWithBlanks.contains(text.substring(0, blank)) ? blank : keyEnd;
    }
    return keyEnd < 0
        ? new MapEntry(text, "")
        : new MapEntry(text.substring(0, keyEnd), text.substring(keyEnd + 1));
  }

  /** Returns whether HAProxy's output is still this one. */
  boolean isCurrent(AdminSocket socket, MapCommands commands)
      throws IOException, InterruptedException {
    return socket.hasOutput(commands.plain("show"), checksum);
  }

  /** Returns the values of those of the keys that the map has. */
  Map<String, List<String>> valuesOf(Set<String> keys) {
    Map<String, List<String>> found = new HashMap<>();
    for (MapEntry entry : entries) {
      if (keys.contains(entry.key())) {
        found.computeIfAbsent(entry.key(), key -> new ArrayList<>(1)).add(entry.value());
      }
    }
    return found;
  }

  /** Returns the values of a key's entries, by their references. */
  Map<String, String> valuesByReference(String key) {
    Map<String, String> found = new LinkedHashMap<>();
    for (int i = 0; i < entries.size(); i++) {
      if (entries.get(i).key().equals(key)) {
        found.put(references.get(i), entries.get(i).value());
      }
    }
    return found;
  }
}
