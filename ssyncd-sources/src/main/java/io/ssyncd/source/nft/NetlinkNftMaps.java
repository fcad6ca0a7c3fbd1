package io.ssyncd.source.nft;

import com.google.common.collect.Lists;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Consumer;
import jnr.constants.platform.Errno;

/**
 * Accesses nftables maps directly through netlink messages, as the nft program does (see {@code
 * nf_tables_api.c}).
 */
final class NetlinkNftMaps implements NftMaps {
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
   * The size in bytes at which a netlink message is ended and a new one is started. A message's
   * element list is limited to 65,535 bytes, and this threshold leaves space for one more element.
   */
  private static final int MESSAGE_BYTES = 60_000;

  /**
   * The maximum number of element lookups that are sent together. It is small because the socket
   * buffer holds only a few hundred responses.
   */
  private static final int LOOKUP_BATCH_SIZE = 64;

  /**
   * The maximum number of attempts to read declarations or rules while the ruleset keeps changing.
   */
  private static final int MAX_ATTEMPTS = 20;

  private final NetlinkSocket socket;
  private final NetlinkRequestBuilder out = new NetlinkRequestBuilder();

  NetlinkNftMaps() throws IOException {
    this.socket = new NetlinkSocket();
    try {
      // Make one query and discard its result, so that the constructor fails if the process lacks
      // permission to access nftables.
      Map<MapName, Long> unused = readTableHandles();
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  @Override
  public List<MapShape> all() throws IOException {
    return readMapDeclarationsWithRetry(
        "nftables",
        found -> {
          out.clear().beginMessage(GET_SET, NetlinkRequestBuilder.DUMP, 0, 0).endMessage();
          return tryReadConsistentDump("nftables", found);
        });
  }

  @Override
  public Optional<MapShape> find(String name) throws IOException {
    Optional<MapName> parsed = MapName.parse(name);
    if (parsed.isEmpty()) {
      return Optional.empty();
    }
    MapName map = parsed.get();
    return readMapDeclarationsWithRetry(
            name,
            found -> {
              out.clear().beginMessage(GET_SET, 0, map.family(), 0);
              out.putString(NftSetDeclaration.TABLE_ATTRIBUTE, map.table());
              out.putString(NftSetDeclaration.NAME_ATTRIBUTE, map.map()).endMessage();
              boolean unused = sendLookupRequests(name, found);
              return true;
            })
        .stream()
        .findFirst();
  }

  @Override
  public OptionalLong rulesetGeneration() throws IOException {
    long[] id = {0};
    out.clear().beginMessage(GET_GENERATION, 0, 0, 0).endMessage();
    boolean found =
        sendLookupRequests(
            "nftables", message -> id[0] = message.attributes().readNumber(GENERATION_ID));
    return found ? OptionalLong.of(id[0]) : OptionalLong.empty();
  }

  @Override
  public Optional<NftTableRuleSummary> summarizeActiveRules(String table) throws IOException {
    MapName name = MapName.parse(table + " ").orElseThrow(() -> new NoSuchFileException(table));
    NetlinkRuleParser messages = new NetlinkRuleParser(name.family(), name.table());
    out.clear().beginMessage(GET_TABLE, NetlinkRequestBuilder.DUMP, name.family(), 0).endMessage();
    tryReadConsistentDump(table, messages::parseTableMessage);
    out.clear().beginMessage(GET_CHAIN, NetlinkRequestBuilder.DUMP, name.family(), 0).endMessage();
    tryReadConsistentDump(table, messages::parseChainMessage);
    out.clear().beginMessage(GET_RULE, NetlinkRequestBuilder.DUMP, name.family(), 0);
    out.putString(NetlinkRuleParser.TABLE, name.table()).endMessage();
    tryReadConsistentDump(table, messages::parseRuleMessage);
    for (String map : messages.namesOfMapsToFetch()) {
      out.clear();
      beginElementMessage(
              GET_ELEMENTS,
              NetlinkRequestBuilder.DUMP,
              new MapName(name.family(), name.table(), map))
          .endMessage();
      tryReadConsistentDump(
          table + " " + map, message -> messages.parseMapElementsMessage(map, message));
    }
    return Optional.of(messages.summarizeActiveRules());
  }

  @Override
  public Optional<Set<Bytes>> listBackendsInChain(String chain, FieldType type) throws IOException {
    MapName name = MapName.parse(chain).orElseThrow(() -> new NoSuchFileException(chain));
    for (int i = 0; i < MAX_ATTEMPTS; i++) {
      Set<String> inlineMaps = readNamesOfInlineMaps(name);
      Set<Bytes> backends = new HashSet<>();
      try {
        for (String map : inlineMaps) {
          list(
              new MapName(name.family(), name.table(), map),
              each -> backends.add(type == FieldType.MARK ? each.key() : each.data()));
        }
      } catch (NoSuchFileException e) {
        continue; // A reload has replaced the rule and its inline map.
      }
      // The kernel reuses the names of inline maps, so after a reload they may be another chain's.
      if (inlineMaps.equals(readNamesOfInlineMaps(name))) {
        backends.removeIf(each -> each.length() != type.bytes());
        return Optional.of(backends);
      }
    }
    throw new IOException(chain + ": the ruleset changed during every attempt to read it");
  }

  @Override
  public List<Bytes> listIptablesMatches(String name) throws IOException {
    for (int i = 0; i < MAX_ATTEMPTS; i++) {
      List<Bytes> matches = new ArrayList<>();
      // The family 0 selects all families.
      out.clear().beginMessage(GET_RULE, NetlinkRequestBuilder.DUMP, 0, 0).endMessage();
      if (tryReadConsistentDump(
          "the rules", rule -> matches.addAll(NetlinkRuleParser.readIptablesMatches(rule, name)))) {
        return matches;
      }
    }
    throw new IOException("the ruleset changed during every attempt to read it");
  }

  private Set<String> readNamesOfInlineMaps(MapName chain) throws IOException {
    NetlinkRuleParser rules = new NetlinkRuleParser(chain.family(), chain.table());
    out.clear().beginMessage(GET_RULE, NetlinkRequestBuilder.DUMP, chain.family(), 0);
    out.putString(NetlinkRuleParser.TABLE, chain.table());
    out.putString(NetlinkRuleParser.RULE_CHAIN, chain.map()).endMessage();
    tryReadConsistentDump(chain.toString(), rules::parseRuleMessage);
    return rules.namesOfInlineMaps(chain.map());
  }

  /** Queries map declarations, and returns false if the ruleset changed during the query. */
  private interface DeclarationQuery {
    boolean run(NetlinkSocket.NetlinkMessageHandler responseHandler) throws IOException;
  }

  /**
   * Runs a query for map declarations, and repeats the query if a table was added, removed or
   * re-created meanwhile. A map's identity combines the kernel's IDs (handles) of the map and of
   * its table, so both IDs must come from the same version of the ruleset.
   */
  private List<MapShape> readMapDeclarationsWithRetry(String errorContext, DeclarationQuery query)
      throws IOException {
    Map<MapName, Long> before = readTableHandles();
    for (int i = 0; i < MAX_ATTEMPTS; i++) {
      List<NftSetDeclaration> found = new ArrayList<>();
      boolean consistent =
          query.run(
              message -> found.add(NftSetDeclaration.read(message.family(), message.attributes())));
      Map<MapName, Long> tables = readTableHandles();
      if (consistent && tables.equals(before)) {
        return found.stream()
            .filter(set -> (set.flags() & NftSetDeclaration.ANONYMOUS) == 0)
            .map(set -> set.toMapShape(tables.getOrDefault(set.name().containingTable(), 0L)))
            .toList();
      }
      before = tables;
    }
    throw new IOException(errorContext + ": the ruleset changed during every attempt to read it");
  }

  @Override
  public void list(MapShape map, Consumer<Element> each) throws IOException {
    list(MapName.of(map), each);
  }

  private void list(MapName map, Consumer<Element> each) throws IOException {
    out.clear();
    beginElementMessage(GET_ELEMENTS, NetlinkRequestBuilder.DUMP, map).endMessage();
    tryReadConsistentDump(
        map.toString(),
        message ->
            NftElementCodec.readElements(
                message.attributes(), socket.lastDatagramCreationTimeMs(), each));
  }

  @Override
  public List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException {
    MapName name = MapName.of(map);
    List<Element> found = new ArrayList<>();
    for (List<Bytes> batch : Lists.partition(List.copyOf(keys), LOOKUP_BATCH_SIZE)) {
      out.clear();
      for (Bytes key : batch) {
        int list = beginElementMessage(GET_ELEMENTS, 0, name).beginNested(NftElementCodec.LIST);
        NftElementCodec.appendKeyOnlyElement(out, key);
        out.endNested(list).endMessage();
      }
      long nowMs = HostClock.system().unsteppedMillis();
      if (!sendLookupRequests(
              map.name(),
              message -> NftElementCodec.readElements(message.attributes(), nowMs, found::add))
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
    out.clear().beginMessage(BATCH_BEGIN, 0, 0, SUBSYSTEM).endMessage();
    appendElementMessages(
        DELETE_ELEMENTS, 0, name, delete, key -> NftElementCodec.appendKeyOnlyElement(out, key));
    int create = NetlinkRequestBuilder.CREATE | NetlinkRequestBuilder.EXCLUSIVE;
    appendElementMessages(
        NEW_ELEMENTS, create, name, add, element -> appendUnexpiredElement(map, element));
    if (out.lastSequenceNumber() == out.firstSequenceNumber()) {
      return List.of();
    }
    int last = out.requestAck().lastSequenceNumber();
    out.beginMessage(BATCH_END, 0, 0, SUBSYSTEM).endMessage();
    List<Refusal> refused = new ArrayList<>();
    socket.sendAndReceive(
        map.name(),
        out,
        last,
        response -> {
          if (response.sequence() == out.firstSequenceNumber()) {
            // The request's first message opens the transaction. An error response to that message
            // means that the kernel rejected the whole transaction rather than one element.
            throwOnError(map.name(), response.errno());
          } else if (response.errno() != 0) {
            refused.add(toRefusal(response));
          }
        });
    if (refused.stream().anyMatch(each -> each.key() == null) && find(map.name()).isEmpty()) {
      throw new NoSuchFileException(map.name());
    }
    return refused;
  }

  private Refusal toRefusal(NetlinkMessages error) {
    Errno number = Errno.valueOf(error.errno());
    return new Refusal(
        NftElementCodec.findRejectedKey(out.toBuffer(), error),
        switch (number) {
          case ENOENT -> Refusal.Why.GONE;
          case EEXIST -> Refusal.Why.THERE;
          case ENFILE -> Refusal.Why.FULL;
          default -> Refusal.Why.OTHER;
        });
  }

  private <T> void appendElementMessages(
      int type, int flags, MapName map, Collection<T> elements, Consumer<T> write) {
    Iterator<T> rest = elements.iterator();
    while (rest.hasNext()) {
      int list = beginElementMessage(type, flags, map).beginNested(NftElementCodec.LIST);
      while (rest.hasNext() && out.messageLength() < MESSAGE_BYTES) {
        write.accept(rest.next());
      }
      out.endNested(list).endMessage();
    }
  }

  private void appendUnexpiredElement(MapShape map, Element element) {
    long leftMs = element.remainingLifetimeMs(map, HostClock.system().unsteppedMillis());
    if (leftMs >= 0) {
      NftElementCodec.appendCompleteElement(out, element, leftMs);
    }
  }

  private NetlinkRequestBuilder beginElementMessage(int type, int flags, MapName map) {
    return out.beginMessage(type, flags, map.family(), 0)
        .putString(NftElementCodec.TABLE, map.table())
        .putString(NftElementCodec.MAP, map.map());
  }

  private Map<MapName, Long> readTableHandles() throws IOException {
    Map<MapName, Long> tables = new HashMap<>();
    out.clear().beginMessage(GET_TABLE, NetlinkRequestBuilder.DUMP, 0, 0).endMessage();
    tryReadConsistentDump(
        "nftables",
        message -> {
          String name = message.attributes().readString(TABLE_NAME);
          long handle = message.attributes().readNumber(TABLE_HANDLE);
          tables.put(new MapName(message.family(), name, ""), handle);
        });
    return tables;
  }

  /**
   * Sends the buffered netlink requests that each look up one object, such as a map or an element.
   *
   * @param errorContext names what is being read, for error messages
   * @return whether all requested objects exist
   */
  private boolean sendLookupRequests(
      String errorContext, NetlinkSocket.NetlinkMessageHandler responseHandler) throws IOException {
    boolean[] all = {true};
    socket.sendAndReceive(
        errorContext,
        out.requestAck(),
        out.lastSequenceNumber(),
        response -> {
          if (!response.isEndOfResponse()) {
            responseHandler.onMessage(response);
          } else if (response.errno() == Errno.ENOENT.intValue()) {
            all[0] = false;
          } else {
            throwOnError(errorContext, response.errno());
          }
        });
    return all[0];
  }

  /**
   * Sends the pending dump request.
   *
   * @return false if the ruleset changed during the dump
   */
  private boolean tryReadConsistentDump(
      String errorContext, NetlinkSocket.NetlinkMessageHandler responseHandler) throws IOException {
    boolean[] consistent = {true};
    socket.sendAndReceive(
        errorContext,
        out,
        out.lastSequenceNumber(),
        response -> {
          consistent[0] &= !response.isDumpInterrupted();
          if (!response.isEndOfResponse()) {
            responseHandler.onMessage(response);
          } else if (response.errno() == Errno.ENOENT.intValue()) {
            throw new NoSuchFileException(errorContext);
          } else {
            throwOnError(errorContext, response.errno());
          }
        });
    return consistent[0];
  }

  private static void throwOnError(String errorContext, int error) throws IOException {
    if (error == Errno.EPERM.intValue()) {
      throw new IOException(errorContext + ": ssyncd lacks the capability CAP_NET_ADMIN");
    }
    if (error != 0) {
      throw new IOException(errorContext + ": " + NetlinkSocket.describeErrno(error));
    }
  }

  @Override
  public void close() {
    socket.close();
  }
}
