package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Reads the chains and rules in the output of {@code nft -t list table}, line by line. */
final class NftRuleTextParser {
  private static final Pattern CHAIN = Pattern.compile("\tchain (\\S+) \\{");
  private static final Pattern HOOK = Pattern.compile("type (\\S+) hook (\\S+) .*");
  private static final Pattern MAP = Pattern.compile("@([^\\s,]+)");
  private static final Pattern TARGET = Pattern.compile("\\b(?:jump|goto) ([^\\s,]+)");
  private static final Pattern DNAT = Pattern.compile("(?<!status )\\bdnat (ip6? )?");
  private static final Pattern SNAT =
      Pattern.compile("(?<![\\w@-]|status |jump |goto )(snat|masquerade)(\\s|$)");
  private static final Pattern QUOTED = Pattern.compile("\"[^\"]*\"");
  private static final Pattern INLINE_MAP = Pattern.compile("\\bmap \\{([^}]*)}");
  private static final Pattern KEY_AND_VALUE = Pattern.compile("([^\\s,]+) : ([^\\s,]+)");

  private final String family;
  private final NftChainGraph graph = new NftChainGraph();
  private NftChainGraph.@Nullable Chain chain;

  /** Creates a parser for a table of the given family, such as {@code inet}. */
  NftRuleTextParser(String family) {
    this.family = family;
  }

  /** Parses the listing of one chain; see {@link NftMaps#listBackendsInChain}. */
  static Set<Bytes> parseBackends(String rules, FieldType type) {
    FieldTypes types = new FieldTypes(List.of(type));
    return INLINE_MAP
        .matcher(rules)
        .results()
        .flatMap(map -> KEY_AND_VALUE.matcher(map.group(1)).results())
        .flatMap(each -> types.bytes(List.of(each.group(type == FieldType.MARK ? 1 : 2))).stream())
        .map(types::swapMarks)
        .collect(Collectors.toSet());
  }

  void parseLine(String line) {
    Matcher start = CHAIN.matcher(line);
    if (start.matches()) {
      chain = graph.getOrCreateChain(start.group(1));
    } else if (line.equals("\t}")) {
      chain = null;
    } else if (chain != null) {
      parseStatement(QUOTED.matcher(line).replaceAll("").strip(), chain);
    } else if (line.startsWith("\tflags ") && line.contains("dormant")) {
      graph.markTableDormant();
    }
  }

  private void parseStatement(String text, NftChainGraph.Chain targetChain) {
    Matcher hook = HOOK.matcher(text);
    if (hook.matches()) {
      targetChain.hooked = true;
      targetChain.natAtPrerouting =
          hook.group(1).equals("nat") && hook.group(2).equals("prerouting");
      return;
    }
    targetChain.hasRules |= !text.isEmpty() && !text.equals("comment");
    MAP.matcher(text).results().forEach(found -> targetChain.maps.add(found.group(1)));
    TARGET.matcher(text).results().forEach(found -> targetChain.targets.add(found.group(1)));
    // A rule with "vmap @NAME" jumps to the chains that a named verdict map lists. Those chains are
    // unknown, because the parsed output of "nft -t" omits map elements.
    targetChain.unknownTargets |= text.contains("vmap @");
    targetChain.snat |= SNAT.matcher(text).find();
    Matcher dnat = DNAT.matcher(text);
    if (dnat.find()) {
      String of = dnat.group(1) == null ? family : dnat.group(1).strip();
      targetChain.unknownBackends = true;
      targetChain.dnat4 |= !of.equals("ip6");
      targetChain.dnat6 |= !of.equals("ip");
    }
  }

  NftTableRuleSummary summarizeActiveRules() {
    return graph.summarizeActiveRules();
  }
}
