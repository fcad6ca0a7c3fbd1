package io.ssyncd.source.iptables;

import static io.ssyncd.source.socket.LibC.LIBC;

import io.ssyncd.source.socket.LibC;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Reads the nat table of iptables-legacy. The numbers and offsets are those of {@code
 * linux/netfilter_ipv4/ip_tables.h} on 64-bit Linux.
 */
final class LegacyNatTable {
  private static final Path TABLE_NAMES = Path.of("/proc/thread-self/net/ip_tables_names");
  private static final String TABLE = "nat";

  private static final int AF_INET = 2;
  private static final int SOCK_DGRAM = 2;
  private static final int SOCK_CLOEXEC = 0x80000;
  private static final int IPPROTO_IP = 0;
  private static final int IPT_SO_GET_INFO = 64;
  private static final int IPT_SO_GET_ENTRIES = 65;

  // INFO_BYTES is the size of struct ipt_getinfo, and INFO_SIZE is the offset of its "size" field.
  private static final int INFO_BYTES = 84;
  private static final int INFO_SIZE = 80;

  // Field offsets in struct ipt_get_entries.
  private static final int ENTRIES_SIZE = 32;
  private static final int FIRST_ENTRY = 40;

  // Field offsets in struct ipt_entry.
  private static final int TARGET_OFFSET = 88;
  private static final int NEXT_OFFSET = 90;

  /**
   * The offset of {@code ipt_entry.comefrom}, the bit mask of the hooks from which packets can
   * reach the rule.
   */
  private static final int HOOKS = 92;

  // Offset and length of the name in struct xt_entry_target.
  private static final int TARGET_NAME = 2;
  private static final int TARGET_NAME_BYTES = 29;

  /**
   * The maximum number of attempts to read the nat table. The kernel rejects a read if the table
   * was replaced after its size was queried.
   */
  private static final int ATTEMPTS = 3;

  private static final String ACTION = "read the nat table of iptables-legacy";

  private LegacyNatTable() {}

  static NatRules read() throws IOException {
    // Do not query the nat table unless it already exists, because the query would make the kernel
    // load and register the table.
    if (!Files.exists(TABLE_NAMES) || !Files.readAllLines(TABLE_NAMES).contains(TABLE)) {
      return NatRules.NONE;
    }
    int fd = LIBC.socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
      throw LibC.cannot(ACTION);
    }
    try {
      for (int attempt = 1; ; attempt++) {
        ByteBuffer info = newRequestBuffer(INFO_BYTES);
        if (!tryGetSocketOption(fd, IPT_SO_GET_INFO, info)) {
          throw LibC.cannot(ACTION);
        }
        int size = info.getInt(INFO_SIZE);
        ByteBuffer entries = newRequestBuffer(FIRST_ENTRY + size).putInt(ENTRIES_SIZE, size);
        if (tryGetSocketOption(fd, IPT_SO_GET_ENTRIES, entries)) {
          return parse(entries);
        }
        if (attempt == ATTEMPTS) {
          throw LibC.cannot(ACTION);
        }
      }
    } finally {
      LIBC.close(fd);
    }
  }

  private static ByteBuffer newRequestBuffer(int bytes) {
    return ByteBuffer.allocate(bytes)
        .order(ByteOrder.nativeOrder())
        .put(0, TABLE.getBytes(StandardCharsets.US_ASCII));
  }

  private static boolean tryGetSocketOption(int fd, int option, ByteBuffer value) {
    int[] length = {value.capacity()};
    return LIBC.getsockopt(fd, IPPROTO_IP, option, value.array(), length) == 0;
  }

  private static NatRules parse(ByteBuffer entries) {
    NatRules rules = NatRules.NONE;
    for (int at = FIRST_ENTRY; at < entries.limit(); at += entries.getChar(at + NEXT_OFFSET)) {
      if (entries.getInt(at + HOOKS) != 0) {
        byte[] name = new byte[TARGET_NAME_BYTES];
        entries.get(at + entries.getChar(at + TARGET_OFFSET) + TARGET_NAME, name);
        String target = new String(name, StandardCharsets.US_ASCII).split("\0", -1)[0];
        boolean snat = target.equals("SNAT") || target.equals("MASQUERADE");
        rules = rules.union(new NatRules(target.equals("DNAT"), snat));
      }
    }
    return rules;
  }
}
