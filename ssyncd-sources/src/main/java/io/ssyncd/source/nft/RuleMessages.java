package io.ssyncd.source.nft;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Reads the netlink messages that describe one table, its chains, its rules and its verdict maps.
 * The numbers are those of the attribute enums in {@code nf_tables.h}.
 */
final class RuleMessages {
  /** The attribute with the table's name, in messages about tables, chains and rules alike. */
  static final int TABLE = 1;

  private static final int TABLE_FLAGS = 2;
  private static final int DORMANT = 0x1;
  private static final int CHAIN_NAME = 3;
  private static final int CHAIN_HOOK = 4;
  private static final int CHAIN_TYPE = 7;
  private static final int HOOK_NUMBER = 1;
  private static final int PREROUTING = 0;
  private static final int RULE_CHAIN = 2;
  private static final int RULE_EXPRESSIONS = 4;
  private static final int EXPRESSION_NAME = 1;
  private static final int EXPRESSION_DATA = 2;

  /** The attribute with the set's name, in the expressions lookup and dynset. */
  private static final int SET = 1;

  private static final int LOOKUP_DESTINATION = 3;
  private static final int VERDICT_REGISTER = 0;
  private static final int IMMEDIATE_DATA = 2;
  private static final int ELEMENT_DATA = 2;
  private static final int DATA_VERDICT = 2;
  private static final int VERDICT_CHAIN = 2;
  private static final int NAT_TYPE = 1;
  private static final int NAT_FAMILY = 2;
  private static final int DNAT = 1;
  private static final int IPV4 = 2;
  private static final int IPV6 = 10;

  private final String table;
  private final ChainGraph graph = new ChainGraph();

  /** For each verdict map, the chains that use it. */
  private final Map<String, Set<ChainGraph.Chain>> verdictMaps = new HashMap<>();

  RuleMessages(String table) {
    this.table = table;
  }

  void table(Messages message) {
    if (isOurs(message) && (message.attributes().number(TABLE_FLAGS) & DORMANT) != 0) {
      graph.setDormant();
    }
  }

  void chain(Messages message) {
    Attributes hook = message.attributes();
    if (isOurs(message) && hook.find(CHAIN_HOOK)) {
      ChainGraph.Chain chain = graph.chain(message.attributes().text(CHAIN_NAME));
      chain.hooked = true;
      chain.natAtPrerouting =
          hook.inner().number(HOOK_NUMBER) == PREROUTING
              && message.attributes().text(CHAIN_TYPE).equals("nat");
    }
  }

  void rule(Messages message) {
    Attributes list = message.attributes();
    if (!isOurs(message) || !list.find(RULE_EXPRESSIONS)) {
      return;
    }
    ChainGraph.Chain chain = graph.chain(message.attributes().text(RULE_CHAIN));
    chain.hasRules = true;
    for (Attributes each = list.inner(); each.next(); ) {
      Attributes data = each.inner();
      if (data.find(EXPRESSION_DATA)) {
        expression(each.inner().text(EXPRESSION_NAME), data, chain);
      }
    }
  }

  private void expression(String name, Attributes data, ChainGraph.Chain chain) {
    switch (name) {
      case "dynset" -> chain.maps.add(data.inner().text(SET));
      case "lookup" -> {
        String map = data.inner().text(SET);
        chain.maps.add(map);
        Attributes destination = data.inner();
        if (destination.find(LOOKUP_DESTINATION) && destination.number() == VERDICT_REGISTER) {
          verdictMaps.computeIfAbsent(map, unused -> new HashSet<>()).add(chain);
        }
      }
      case "immediate" -> chain.targets.add(target(data.inner(), IMMEDIATE_DATA));
      case "nat" -> {
        if (data.inner().number(NAT_TYPE) == DNAT) {
          long family = data.inner().number(NAT_FAMILY);
          chain.dnat4 |= family != IPV6;
          chain.dnat6 |= family != IPV4;
        }
      }
      default -> {
        // Other expressions neither use a session map nor lead to another chain.
      }
    }
  }

  /** Returns the verdict maps of the rules read so far, including the anonymous ones. */
  Set<String> verdictMaps() {
    return verdictMaps.keySet();
  }

  /** Reads a message with elements of one of the {@link #verdictMaps}. */
  void verdicts(String map, Messages message) {
    Attributes list = message.attributes();
    if (list.find(Elements.LIST)) {
      for (Attributes each = list.inner(); each.next(); ) {
        String target = target(each.inner(), ELEMENT_DATA);
        verdictMaps.getOrDefault(map, Set.of()).forEach(chain -> chain.targets.add(target));
      }
    }
  }

  /** Returns the chain that a jump or goto names, or an empty string for any other data. */
  private static String target(Attributes in, int dataAttribute) {
    if (!in.find(dataAttribute)) {
      return "";
    }
    Attributes data = in.inner();
    return data.find(DATA_VERDICT) ? data.inner().text(VERDICT_CHAIN) : "";
  }

  private boolean isOurs(Messages message) {
    return message.attributes().text(TABLE).equals(table);
  }

  TableRules rules() {
    return graph.rules();
  }
}
