package io.ssyncd.source.nft;

import java.net.InetAddress;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** Collects the chains of one nftables table, and finds the chains that packets can reach. */
final class NftChainGraph {
  /** Summarises the rules of one chain: their maps, jump targets and address translations. */
  static final class Chain {
    final Set<String> maps = new HashSet<>();
    final Set<String> targets = new HashSet<>();
    boolean hooked;
    boolean natAtPrerouting;
    boolean hasRules;
    boolean dnat4;
    boolean dnat6;
    boolean snat;
    final Set<InetAddress> backends = new HashSet<>();

    /**
     * Whether the chain has a DNAT rule whose target addresses could not be determined, so that
     * {@link #backends} may be incomplete.
     */
    boolean unknownBackends;
  }

  private final Map<String, Chain> chains = new HashMap<>();
  private boolean dormant;

  Chain getOrCreateChain(String name) {
    return chains.computeIfAbsent(name, unused -> new Chain());
  }

  /** Marks the table as dormant: its chains are not attached to their hooks. */
  void markTableDormant() {
    dormant = true;
  }

  NftTableRuleSummary summarizeActiveRules() {
    Deque<String> pending = new ArrayDeque<>();
    Set<String> empty = new HashSet<>();
    chains.forEach(
        (name, chain) -> {
          if (chain.hooked && !dormant) {
            pending.add(name);
          }
          if (chain.natAtPrerouting && !chain.hasRules) {
            empty.add(name);
          }
        });
    Set<String> reached = new HashSet<>();
    Set<String> maps = new HashSet<>();
    boolean dnat4 = false;
    boolean dnat6 = false;
    boolean snat = false;
    Set<InetAddress> backends = new HashSet<>();
    boolean unknownBackends = false;
    while (!pending.isEmpty()) {
      String name = pending.remove();
      Chain chain = chains.get(name);
      if (chain != null && reached.add(name)) {
        maps.addAll(chain.maps);
        dnat4 |= chain.dnat4;
        dnat6 |= chain.dnat6;
        snat |= chain.snat;
        backends.addAll(chain.backends);
        unknownBackends |= chain.unknownBackends;
        pending.addAll(chain.targets);
      }
    }
    return new NftTableRuleSummary(
        maps, dnat4, dnat6, unknownBackends ? Set.of() : backends, snat, empty);
  }
}
