package io.ssyncd.directories.disk;

import static io.ssyncd.directories.disk.SystemCalls.LIBC;

import io.ssyncd.directories.RawPaths;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import jnr.ffi.Pointer;

/**
 * Converts between the IDs and names of users or groups. As in rsync, an ID without a name is
 * replicated as a number. Results are cached for a few seconds. Thread-safe.
 */
final class Accounts {
  static final Accounts USERS = new Accounts(/* users= */ true);
  static final Accounts GROUPS = new Accounts(/* users= */ false);

  /** In {@code struct passwd} and {@code struct group}, the ID follows two pointers. */
  private static final int ID_OFFSET = 16;

  private static final long CACHE_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final Pattern NUMBER = Pattern.compile("\\d{1,10}");
  private static final int NONE = -1;

  private final boolean users;
  private final Map<Integer, String> names = new HashMap<>();
  private final Map<String, Integer> ids = new HashMap<>();
  private long cachedSince = System.nanoTime();

  private Accounts(boolean users) {
    this.users = users;
  }

  // The monitor also protects the static buffer in which libc returns its result.
  synchronized String name(int id) {
    expire();
    return names.computeIfAbsent(
        id,
        unused -> {
          Pointer entry = users ? LIBC.getpwuid(id) : LIBC.getgrgid(id);
          return entry == null
              ? Integer.toUnsignedString(id)
              : entry.getPointer(0).getString(0, 256, StandardCharsets.ISO_8859_1);
        });
  }

  int id(String name) throws IOException {
    return id(name, users ? "its owner " : "its group ");
  }

  int idInAcl(String name) throws IOException {
    return id(name, users ? "its ACL's user " : "its ACL's group ");
  }

  private int id(String name, String role) throws IOException {
    int id = find(name);
    if (id == NONE) {
      throw new IOException(role + RawPaths.display(name) + " does not exist on this member");
    }
    return id;
  }

  /** Returns the name of an ID, and prefers {@code knownName} if that also stands for the ID. */
  String name(int id, String knownName) {
    return find(knownName) == id ? knownName : name(id);
  }

  synchronized int find(String name) {
    expire();
    return ids.computeIfAbsent(
        name,
        unused -> {
          byte[] text = Descriptor.cString(name);
          Pointer entry = users ? LIBC.getpwnam(text) : LIBC.getgrnam(text);
          if (entry != null) {
            return entry.getInt(ID_OFFSET);
          }
          return NUMBER.matcher(name).matches() ? (int) Long.parseLong(name) : NONE;
        });
  }

  private void expire() {
    if (System.nanoTime() - cachedSince > CACHE_NANOS) {
      names.clear();
      ids.clear();
      cachedSince = System.nanoTime();
    }
  }
}
