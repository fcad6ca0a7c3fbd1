package io.ssyncd.haproxy.admin;

import com.google.common.collect.Lists;
import io.ssyncd.haproxy.peers.KeyType;
import io.ssyncd.session.OpaqueKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The admin socket's commands for single entries of a stick table.
 *
 * <p>Clients choose the keys, so a key is sent only in a form that HAProxy parses as exactly that
 * key. A backslash protects every byte of a string key except three. A NUL ends the argument. A
 * carriage return is dropped at the end of a line. An escaped line feed is undocumented, and
 * HAProxy 2.6 runs the text before it if the connection ends there.
 *
 * <p>A key must fit the type and the {@code len} of the table in the process at the other end,
 * because HAProxy converts or truncates any other key, and then finds another entry.
 */
public final class TableCommands {
  /** The result of {@code clear table} for one key. */
  public enum Removal {
    /** HAProxy has deleted the entry, or did not have it. */
    GONE,

    /** A stream tracks the entry, or a dump is at it. A later attempt can succeed. */
    IN_USE,

    /** The key has no safe form, or HAProxy rejected the command. A retry would not help. */
    REFUSED
  }

  /** Bounds the commands and responses that are in memory at once. */
  private static final int KEYS_PER_BATCH = 1024;

  /** HAProxy escapes every "=" in a key, so this text cannot be part of one. */
  private static final Pattern LIFETIME = Pattern.compile(" use=\\d+ exp=(\\d{1,10})\\b");

  private TableCommands() {}

  /**
   * Returns the key as the argument of {@code show table} or {@code clear table}. Returns null for
   * a binary key, which no release accepts, and for a string that is empty or has a line break or a
   * NUL.
   */
  public static @Nullable String keyArgument(OpaqueKey key) {
    KeyType type = KeyType.of(key).orElse(KeyType.BINARY);
    ByteBuffer bytes = ByteBuffer.wrap(key.key().toArray()).position(1);
    return switch (type) {
      // HAProxy 2.6 rejects a negative number.
      case INTEGER -> Integer.toUnsignedString(bytes.getInt());
      case IP -> {
        StringJoiner address = new StringJoiner(".");
        while (bytes.hasRemaining()) {
          address.add(Integer.toString(Byte.toUnsignedInt(bytes.get())));
        }
        yield address.toString();
      }
      // InetAddress would print a mapped address as IPv4, which HAProxy 2.6 rejects here.
      case IPV6 -> {
        StringJoiner address = new StringJoiner(":");
        while (bytes.hasRemaining()) {
          address.add(Integer.toHexString(bytes.getChar()));
        }
        yield address.toString();
      }
      case STRING -> quoteOrNull(key.key().latin1().substring(1));
      case BINARY -> null;
    };
  }

  /**
   * Deletes entries of any tables, and returns the results in the order of the keys. HAProxy
   * reports no deletion to its peers, and drops the entry's unsent update. After an exception, any
   * of the entries may be gone.
   *
   * @param section the name of ssyncd's peers section
   */
  public static List<Removal> clear(AdminSocket admin, String section, List<OpaqueKey> keys)
      throws IOException, InterruptedException {
    List<Removal> removals = new ArrayList<>(keys.size());
    for (List<OpaqueKey> batch : Lists.partition(keys, KEYS_PER_BATCH)) {
      List<@Nullable String> commands = new ArrayList<>(batch.size());
      batch.forEach(key -> commands.add(command("clear", section, key)));
      Iterator<String> responses =
          admin.runAll(commands.stream().filter(Objects::nonNull).toList()).iterator();
      for (String command : commands) {
        removals.add(command == null ? Removal.REFUSED : parseRemoval(responses.next()));
      }
    }
    return removals;
  }

  /**
   * Returns each entry's remaining lifetime in milliseconds, in the order of the keys. It is 0 for
   * an expired entry that HAProxy still has, and -1 if HAProxy shows no entry.
   *
   * @param keys must all have a {@link #keyArgument}
   */
  public static List<Long> remainingMs(AdminSocket admin, String section, List<OpaqueKey> keys)
      throws IOException, InterruptedException {
    List<String> commands =
        keys.stream().map(key -> Objects.requireNonNull(command("show", section, key))).toList();
    return admin.runAll(commands).stream()
        .map(LIFETIME::matcher)
        .map(lifetime -> lifetime.find() ? Long.parseLong(lifetime.group(1)) : -1L)
        .toList();
  }

  private static @Nullable String command(String verb, String section, OpaqueKey key) {
    String name = key.scopeName();
    String table = quoteOrNull(name.startsWith("/") ? section + name : name);
    String argument = keyArgument(key);
    return table == null || argument == null ? null : verb + " table " + table + " key " + argument;
  }

  private static Removal parseRemoval(String response) {
    if (response.isEmpty()) {
      return Removal.GONE;
    }
    return response.startsWith("Entry currently in use") ? Removal.IN_USE : Removal.REFUSED;
  }

  private static @Nullable String quoteOrNull(String text) {
    return AdminSocket.isQuotable(text) ? AdminSocket.quote(text) : null;
  }
}
