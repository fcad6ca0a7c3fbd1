package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Consumer;
import jnr.constants.platform.Errno;

/**
 * Accesses nftables maps directly through netlink messages, as the nft program does (see {@code
 * nf_tables_api.c}).
 */
final class NetlinkMaps implements NftMaps {
  private static final int SUBSYSTEM = 10;
  private static final int GET_TABLE = SUBSYSTEM << 8 | 1;
  private static final int GET_CHAIN = SUBSYSTEM << 8 | 4;
  private static final int GET_RULE = SUBSYSTEM << 8 | 7;
  private static final int GET_SET = SUBSYSTEM << 8 | 10;
  private static final int NEW_ELEMENTS = SUBSYSTEM << 8 | 12;
  private static final int GET_ELEMENTS = SUBSYSTEM << 8 | 13;
  private static final int DELETE_ELEMENTS = SUBSYSTEM << 8 | 14;
  private static final int GET_GENERATION = SUBSYSTEM << 8 | 16;
  private static final int BATCH_BEGIN = 0x10;
  private static final int BATCH_END = 0x11;

  private static final int TABLE_NAME = 1;
  private static final int TABLE_HANDLE = 4;
  private static final int GENERATION_ID = 1;

  /**
   * The size at which a message is closed. The element list has a 16-bit length, and the margin
   * leaves space for one more element.
   */
  private static final int MESSAGE_BYTES = 60_000;

  /**
   * Lookups are batched in small groups, because the socket buffer holds only a few hundred
   * responses.
   */
  private static final int KEYS_AT_ONCE = 64;

  /**
   * The maximum number of attempts to read the map declarations while the ruleset keeps changing.
   */
  private static final int LOOKS = 20;

  private final Netlink socket;
  private final Requests out = new Requests();

  NetlinkMaps() throws IOException {
    this.socket = new Netlink();
    try {
      Map<MapName, Long> unused =
          tables(); // This first request fails early if the process lacks permission.
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  @Override
  public List<MapShape> all() throws IOException {
    return shapes(
        "nftables",
        found -> {
          out.clear().begin(GET_SET, Requests.DUMP, 0, 0).end();
          return dump("nftables", found);
        });
  }

  @Override
  public Optional<MapShape> find(String name) throws IOException {
    Optional<MapName> parsed = MapName.parse(name);
    if (parsed.isEmpty()) {
      return Optional.empty();
    }
    MapName map = parsed.get();
    return shapes(
            name,
            found -> {
              out.clear().begin(GET_SET, 0, map.family(), 0);
              out.text(Declaration.TABLE_ATTRIBUTE, map.table());
              out.text(Declaration.NAME_ATTRIBUTE, map.map()).end();
              boolean unused = ask(name, found);
              return true;
            })
        .stream()
        .findFirst();
  }

  @Override
  public OptionalLong generation() throws IOException {
    long[] id = {0};
    out.clear().begin(GET_GENERATION, 0, 0, 0).end();
    boolean found = ask("nftables", message -> id[0] = message.attributes().number(GENERATION_ID));
    return found ? OptionalLong.of(id[0]) : OptionalLong.empty();
  }

  @Override
  public Optional<TableRules> rules(String table) throws IOException {
    MapName name = MapName.parse(table + " ").orElseThrow(() -> new NoSuchFileException(table));
    RuleMessages messages = new RuleMessages(name.family(), name.table());
    out.clear().begin(GET_TABLE, Requests.DUMP, name.family(), 0).end();
    dump(table, messages::table);
    out.clear().begin(GET_CHAIN, Requests.DUMP, name.family(), 0).end();
    dump(table, messages::chain);
    out.clear().begin(GET_RULE, Requests.DUMP, name.family(), 0);
    out.text(RuleMessages.TABLE, name.table()).end();
    dump(table, messages::rule);
    for (String map : messages.neededMaps()) {
      out.clear();
      begin(GET_ELEMENTS, Requests.DUMP, new MapName(name.family(), name.table(), map)).end();
      dump(table + " " + map, message -> messages.elements(map, message));
    }
    return Optional.of(messages.rules());
  }

  /** Queries map declarations, and returns false if the ruleset changed during the query. */
  private interface Look {
    boolean ask(Netlink.Answer found) throws IOException;
  }

  /**
   * Runs the query until the table handles are the same before and after it. A map's handle is
   * unique only within its table, so both handles must come from the same ruleset.
   */
  private List<MapShape> shapes(String what, Look look) throws IOException {
    Map<MapName, Long> before = tables();
    for (int i = 0; i < LOOKS; i++) {
      List<Declaration> found = new ArrayList<>();
      boolean whole =
          look.ask(message -> found.add(Declaration.read(message.family(), message.attributes())));
      Map<MapName, Long> tables = tables();
      if (whole && tables.equals(before)) {
        return found.stream()
            .filter(set -> (set.flags() & Declaration.ANONYMOUS) == 0)
            .map(set -> set.shape(tables.getOrDefault(set.name().ofTable(), 0L)))
            .toList();
      }
      before = tables;
    }
    throw new IOException(what + ": the ruleset changed during every attempt to read it");
  }

  @Override
  public void list(MapShape map, Consumer<Element> each) throws IOException {
    out.clear();
    begin(GET_ELEMENTS, Requests.DUMP, MapName.of(map)).end();
    dump(map.name(), message -> Elements.read(message.attributes(), socket.pieceMs(), each));
  }

  @Override
  public List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException {
    MapName name = MapName.of(map);
    List<Element> found = new ArrayList<>();
    List<Bytes> wanted = List.copyOf(keys);
    for (int at = 0; at < wanted.size(); at += KEYS_AT_ONCE) {
      out.clear();
      for (Bytes key : wanted.subList(at, Math.min(wanted.size(), at + KEYS_AT_ONCE))) {
        int list = begin(GET_ELEMENTS, 0, name).open(Elements.LIST);
        Elements.write(out, key);
        out.close(list).end();
      }
      long nowMs = System.currentTimeMillis();
      if (!ask(map.name(), message -> Elements.read(message.attributes(), nowMs, found::add))
          && find(map.name()).isEmpty()) {
        throw new NoSuchFileException(map.name());
      }
    }
    return found;
  }

  @Override
  public List<Refusal> write(MapShape map, Collection<Bytes> delete, Collection<Element> add)
      throws IOException {
    MapName name = MapName.of(map);
    out.clear().begin(BATCH_BEGIN, 0, 0, SUBSYSTEM).end();
    messages(DELETE_ELEMENTS, 0, name, delete, key -> Elements.write(out, key));
    int create = Requests.CREATE | Requests.EXCLUSIVE;
    messages(NEW_ELEMENTS, create, name, add, element -> writeLeft(map, element));
    if (out.last() == out.first()) {
      return List.of();
    }
    int last = out.acknowledge().last();
    out.begin(BATCH_END, 0, 0, SUBSYSTEM).end();
    List<Refusal> refused = new ArrayList<>();
    socket.ask(
        map.name(),
        out,
        last,
        answer -> {
          if (answer.sequence() == out.first()) {
            // An error for the batch header rejects the whole transaction and refers to no element.
            check(map.name(), answer.error());
          } else if (answer.error() != 0) {
            refused.add(refusal(answer));
          }
        });
    if (refused.stream().anyMatch(each -> each.key() == null) && find(map.name()).isEmpty()) {
      throw new NoSuchFileException(map.name());
    }
    return refused;
  }

  private Refusal refusal(Messages error) {
    Errno number = Errno.valueOf(error.error());
    return new Refusal(
        Elements.key(out.written(), error),
        switch (number) {
          case ENOENT -> Refusal.Why.GONE;
          case EEXIST -> Refusal.Why.THERE;
          case ENFILE -> Refusal.Why.FULL;
          default -> Refusal.Why.OTHER;
        });
  }

  private <T> void messages(
      int type, int flags, MapName map, Collection<T> elements, Consumer<T> write) {
    Iterator<T> rest = elements.iterator();
    while (rest.hasNext()) {
      int list = begin(type, flags, map).open(Elements.LIST);
      while (rest.hasNext() && out.length() < MESSAGE_BYTES) {
        write.accept(rest.next());
      }
      out.close(list).end();
    }
  }

  private void writeLeft(MapShape map, Element element) {
    long leftMs = element.leftMs(map, System.currentTimeMillis());
    if (leftMs >= 0) {
      Elements.write(out, element, leftMs);
    }
  }

  private Requests begin(int type, int flags, MapName map) {
    return out.begin(type, flags, map.family(), 0)
        .text(Elements.TABLE, map.table())
        .text(Elements.MAP, map.map());
  }

  /** Returns the kernel's handle of every table. */
  private Map<MapName, Long> tables() throws IOException {
    Map<MapName, Long> tables = new HashMap<>();
    out.clear().begin(GET_TABLE, Requests.DUMP, 0, 0).end();
    dump(
        "nftables",
        message -> {
          String name = message.attributes().text(TABLE_NAME);
          long handle = message.attributes().number(TABLE_HANDLE);
          tables.put(new MapName(message.family(), name, ""), handle);
        });
    return tables;
  }

  /**
   * Sends the pending requests for individual objects.
   *
   * @param what the subject to name in an error
   * @return whether all requested objects exist
   */
  private boolean ask(String what, Netlink.Answer found) throws IOException {
    boolean[] all = {true};
    socket.ask(
        what,
        out.acknowledge(),
        out.last(),
        answer -> {
          if (!answer.last()) {
            found.take(answer);
          } else if (answer.error() == Errno.ENOENT.intValue()) {
            all[0] = false;
          } else {
            check(what, answer.error());
          }
        });
    return all[0];
  }

  /**
   * Sends the pending dump request.
   *
   * @return false if the ruleset changed during the dump
   */
  private boolean dump(String what, Netlink.Answer each) throws IOException {
    boolean[] whole = {true};
    socket.ask(
        what,
        out,
        out.last(),
        answer -> {
          whole[0] &= !answer.interrupted();
          if (!answer.last()) {
            each.take(answer);
          } else if (answer.error() == Errno.ENOENT.intValue()) {
            throw new NoSuchFileException(what);
          } else {
            check(what, answer.error());
          }
        });
    return whole[0];
  }

  private static void check(String what, int error) throws IOException {
    if (error == Errno.EPERM.intValue()) {
      throw new IOException(what + ": ssyncd lacks the capability CAP_NET_ADMIN");
    }
    if (error != 0) {
      throw new IOException(what + ": " + Netlink.text(error));
    }
  }

  @Override
  public void close() {
    socket.close();
  }
}
