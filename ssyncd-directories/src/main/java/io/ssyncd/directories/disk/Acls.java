package io.ssyncd.directories.disk;

import io.ssyncd.directories.merge.Content;
import io.ssyncd.files.tree.PosixAcls;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Converts between an entry's POSIX ACLs and the text that is replicated, such as {@code
 * group::r-x,user:www-data:rwx}. The text has the entries of getfacl(1), sorted, but without the
 * three that the mode contains.
 *
 * <p>The kernel's format is little-endian: version u32, and then tag u16 | permissions u16 | id u32
 * for each entry, sorted by tag and ID. See linux/posix_acl_xattr.h.
 */
public final class Acls {
  private static final int MAX_TEXT_BYTES = 16 * 1024;
  private static final int VERSION = 2;
  private static final int OWNER = 0x01;
  private static final int USER = 0x02;
  private static final int OWNING_GROUP = 0x04;
  private static final int GROUP = 0x08;
  private static final int MASK = 0x10;
  private static final int OTHER = 0x20;
  private static final int NO_ID = -1;
  private static final String DEFAULT = "default:";
  private static final List<String> PERMISSIONS =
      List.of("---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx");
  private static final Pattern ENTRY =
      Pattern.compile("\\G(default:)?(user|group|mask|other):([^:]*):([r-][w-][x-])(?:,|$)");

  private record Entry(boolean isDefault, int tag, String name, int permissions) {
    Accounts accounts() {
      return tag == USER ? Accounts.USERS : Accounts.GROUPS;
    }
  }

  private Acls() {}

  /**
   * Reads the ACLs of a file or directory.
   *
   * @param known an earlier text, whose names are kept if they stand for the same IDs
   */
  public static String read(Descriptor entry, boolean directory, String known) throws IOException {
    SortedSet<String> entries = new TreeSet<>();
    decode(entry.getAcl(PosixAcls.ACCESS), "", known, entries);
    if (directory) {
      decode(entry.getAcl(PosixAcls.DEFAULT), DEFAULT, known, entries);
    }
    String text = String.join(",", entries);
    if (text.length() > MAX_TEXT_BYTES) {
      throw new IOException("its ACL is longer than " + MAX_TEXT_BYTES + " bytes");
    }
    return text;
  }

  private static void decode(byte[] value, String prefix, String known, Set<String> to)
      throws IOException {
    if (value.length == 0) {
      return;
    }
    Map<Long, String> names = new HashMap<>();
    for (Entry each : parse(known)) {
      if (!each.name.isEmpty()) {
        names.put(key(each.tag, each.accounts().find(each.name)), each.name);
      }
    }
    ByteBuffer in = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).position(Integer.BYTES);
    while (in.hasRemaining()) {
      int tag = in.getShort();
      String permissions = PERMISSIONS.get(in.getShort() & 7);
      int id = in.getInt();
      String subject =
          switch (tag) {
            case OWNER -> "user:";
            case USER -> "user:" + names.getOrDefault(key(tag, id), Accounts.USERS.name(id));
            case OWNING_GROUP -> "group:";
            case GROUP -> "group:" + names.getOrDefault(key(tag, id), Accounts.GROUPS.name(id));
            case MASK -> "mask:";
            default -> "other:";
          };
      if (!prefix.isEmpty() || (tag & (OWNER | MASK | OTHER)) == 0) {
        to.add(prefix + subject + ":" + permissions);
      }
    }
  }

  /** Replaces the ACLs, including inherited ones. The access ACL and the mode change together. */
  static void write(Descriptor entry, Content content) throws IOException {
    List<Entry> access = new ArrayList<>();
    List<Entry> defaults = new ArrayList<>();
    parse(content.acl()).forEach(each -> (each.isDefault ? defaults : access).add(each));
    if (!defaults.isEmpty()
        || (content.isDirectory() && entry.getAcl(PosixAcls.DEFAULT).length > 0)) {
      entry.setAcl(PosixAcls.DEFAULT, encode(defaults));
    }
    if (!access.isEmpty() || entry.getAcl(PosixAcls.ACCESS).length > 0) {
      // The kernel stores no ACL that has only these three entries.
      access.add(
          new Entry(false, access.isEmpty() ? OWNING_GROUP : MASK, "", content.mode() >> 3 & 7));
      access.add(new Entry(false, OWNER, "", content.mode() >> 6 & 7));
      access.add(new Entry(false, OTHER, "", content.mode() & 7));
      entry.setAcl(PosixAcls.ACCESS, encode(access));
    }
  }

  private static byte[] encode(List<Entry> entries) throws IOException {
    SortedMap<Long, Entry> sorted = new TreeMap<>();
    for (Entry each : entries) {
      if (sorted.put(
              key(each.tag, each.name.isEmpty() ? NO_ID : each.accounts().idInAcl(each.name)), each)
          != null) {
        throw new IOException("two names in its ACL have the same ID on this member");
      }
    }
    ByteBuffer out =
        ByteBuffer.allocate(Integer.BYTES + Long.BYTES * sorted.size())
            .order(ByteOrder.LITTLE_ENDIAN)
            .putInt(VERSION);
    sorted.forEach(
        (key, each) ->
            out.putShort((short) each.tag)
                .putShort((short) each.permissions)
                .putInt(key.intValue()));
    return entries.isEmpty() ? new byte[0] : out.array();
  }

  private static long key(int tag, int id) {
    return (long) tag << Integer.SIZE | Integer.toUnsignedLong(id);
  }

  private static List<Entry> parse(String text) throws IOException {
    List<Entry> entries = new ArrayList<>();
    Matcher found = ENTRY.matcher(text);
    for (int end = 0; end < text.length(); end = found.end()) {
      if (!found.find()) {
        throw new IOException("its ACL is invalid");
      }
      String name = found.group(3);
      int tag =
          switch (found.group(2)) {
            case "user" -> name.isEmpty() ? OWNER : USER;
            case "group" -> name.isEmpty() ? OWNING_GROUP : GROUP;
            case "mask" -> MASK;
            default -> OTHER;
          };
      entries.add(
          new Entry(found.group(1) != null, tag, name, PERMISSIONS.indexOf(found.group(4))));
    }
    return entries;
  }
}
