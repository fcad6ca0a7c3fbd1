package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.session.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Builds the admin socket's commands for one map or ACL. All text from files and from other members
 * is quoted here.
 *
 * @param name the file's name as HAProxy prints it
 */
record MapCommands(String name, boolean acl) {
  /** Even if every byte is quoted, a command then fits into HAProxy's default buffer. */
  static final int MAX_ENTRY_BYTES = 7000;

  private static final Pattern NETWORK = Pattern.compile("([\\p{XDigit}.:]+)/\\d+");

  /** Returns whether a command can carry the entry. An empty value needs a payload line. */
  static boolean isWritable(MapEntry entry) {
    return AdminSocket.isQuotable(entry.key())
        && (entry.value().isEmpty() || AdminSocket.isQuotable(entry.value()))
        && entry.key().length() + entry.value().length() <= MAX_ENTRY_BYTES;
  }

  /** A payload has no quoting, so its keys cannot contain blanks. */
  boolean canAdd(MapEntry entry) {
    return isWritable(entry) && (acl || !entry.value().isEmpty() || !hasBlank(entry.key()));
  }

  /** Returns whether {@code set} and {@code del} would take the key for an entry's address. */
  static boolean looksLikeReference(String key) {
    return key.startsWith("#0x");
  }

  /** Returns the word for this type in commands. */
  String noun() {
    return acl ? "acl" : "map";
  }

  /** Returns the name as a path. */
  String path() {
    return Bytes.of(name.getBytes(StandardCharsets.ISO_8859_1)).text();
  }

  /** Returns a command without further arguments, such as {@code show} or {@code prepare}. */
  String plain(String verb) {
    return versioned(verb, "");
  }

  /**
   * @param version such as {@code @1}, or empty for the current version
   */
  String versioned(String verb, String version) {
    return verb
        + " "
        + noun()
        + " "
        + (version.isEmpty() ? "" : version + " ")
        + AdminSocket.quote(name);
  }

  /**
   * Returns a function that builds the {@code add} command for an entry that {@link #canAdd}
   * accepts.
   */
  Function<MapEntry, String> adder(String version) {
    String add = versioned("add", version) + " ";
    return entry -> {
      String key = AdminSocket.quote(entry.key());
      if (acl) {
        return add + key;
      }
      return entry.value().isEmpty()
          ? add + "<<\n" + entry.key() + " \n"
          : add + key + " " + AdminSocket.quote(entry.value());
    };
  }

  /**
   * Returns the commands that add entries which {@link #canAdd} accepts, in payloads if possible.
   */
  List<String> addAll(String version, List<MapEntry> entries) {
    if (acl || !entries.stream().allMatch(MapCommands::fitsPayload)) {
      return entries.stream().map(adder(version)).toList();
    }
    String start = versioned("add", version) + " <<\n";
    List<String> requests = new ArrayList<>();
    for (Iterator<MapEntry> rest = entries.iterator(); rest.hasNext(); ) {
      StringBuilder request = new StringBuilder(start);
      while (rest.hasNext() && request.length() < MAX_ENTRY_BYTES) {
        MapEntry entry = rest.next();
        request.append(entry.key()).append(' ').append(entry.value()).append('\n');
      }
      requests.add(request.toString());
    }
    return requests;
  }

  private static boolean fitsPayload(MapEntry entry) {
    return !hasBlank(entry.key())
        && !entry.value().startsWith(" ")
        && !entry.value().startsWith("\t");
  }

  private static boolean hasBlank(String key) {
    return key.indexOf(' ') >= 0 || key.indexOf('\t') >= 0;
  }

  /**
   * Returns the command that matches an entry's own key. A network stands for its first address.
   */
  String lookUp(MapEntry entry) {
    Matcher network = NETWORK.matcher(entry.key());
    return plain("get")
        + " "
        + AdminSocket.quote(network.matches() ? network.group(1) : entry.key());
  }

  /** Returns whether the response to {@link #lookUp} shows the entry. */
  boolean isFound(MapEntry entry, String response) {
    return response.contains(
        acl
            ? "pattern=\"" + entry.key() + "\""
            : "key=\"" + entry.key() + "\", value=\"" + entry.value() + "\"");
  }

  String set(String keyOrReference, String value) {
    return plain("set") + " " + AdminSocket.quote(keyOrReference) + " " + AdminSocket.quote(value);
  }

  String delete(String keyOrReference) {
    return plain("del") + " " + AdminSocket.quote(keyOrReference);
  }
}
