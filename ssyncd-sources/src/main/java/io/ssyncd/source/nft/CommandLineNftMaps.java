package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Accesses nftables maps by running the nft program, as a fallback when netlink is unavailable.
 * This costs ten times the CPU. The text output is parsed, because nft's JSON output has only whole
 * seconds.
 */
final class CommandLineNftMaps implements NftMaps {
  private static final Path PROGRAM = Path.of("/usr/sbin/nft");

  /** Makes nft print protocols as numbers, because their names depend on {@code /etc/protocols}. */
  private static final String NUMERIC_PROTOCOLS_OPTION = "-p";

  /** The maximum number of keys that one run of nft looks up. */
  private static final int LOOKUP_BATCH_SIZE = 500;

  /**
   * A lookup is retried, because an element may expire between the existence check and the read.
   */
  private static final int MAX_ATTEMPTS = 10;

  private final NftCommandRunner nft;

  CommandLineNftMaps() {
    this(List.of());
  }

  /**
   * @param commandPrefix a command prefix that runs nft in another network namespace
   */
  CommandLineNftMaps(List<String> commandPrefix) {
    this.nft = new NftCommandRunner(commandPrefix, PROGRAM);
  }

  @Override
  public List<MapShape> all() throws IOException {
    return listMapDeclarations("ruleset", "nftables");
  }

  @Override
  public Optional<MapShape> find(String name) throws IOException {
    Optional<MapName> parsed = MapName.parse(name);
    if (parsed.isEmpty()) {
      return Optional.empty();
    }
    try {
      return listMapDeclarations("table " + parsed.get().containingTable(), name).stream()
          .filter(map -> map.name().equals(name))
          .findFirst();
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  @Override
  public Optional<NftTableRuleSummary> summarizeActiveRules(String table) throws IOException {
    NftRuleTextParser text = new NftRuleTextParser(table.split(" ", 2)[0]);
    throwOnError(table, nft.runQuery(List.of("-t", "list table " + table), text::parseLine));
    return Optional.of(text.summarizeActiveRules());
  }

  @Override
  public Optional<Set<Bytes>> listBackendsInChain(String chain, FieldType type) throws IOException {
    List<String> lines = new ArrayList<>();
    try {
      throwOnError(chain, nft.runQuery(List.of("-t", "list chain " + chain), lines::add));
    } catch (NoSuchFileException e) {
      return Optional.of(Set.of());
    }
    return Optional.of(NftRuleTextParser.parseBackends(String.join("\n", lines), type));
  }

  private List<MapShape> listMapDeclarations(String nftListArguments, String name)
      throws IOException {
    NftDeclarationParser text = new NftDeclarationParser();
    throwOnError(
        name,
        nft.runQuery(
            List.of("-a", "-t", NUMERIC_PROTOCOLS_OPTION, "list " + nftListArguments),
            text::parseLine));
    return text.parsedMaps();
  }

  @Override
  public void list(MapShape map, Consumer<Element> each) throws IOException {
    readElements(
        map, "list " + (map.data().fields().isEmpty() ? "set " : "map ") + map.name(), each);
  }

  @Override
  public List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException {
    List<Element> found = new ArrayList<>();
    List<Bytes> wanted = List.copyOf(keys);
    for (int at = 0; at < wanted.size(); at += LOOKUP_BATCH_SIZE) {
      lookUpElementBatch(
          map, wanted.subList(at, Math.min(wanted.size(), at + LOOKUP_BATCH_SIZE)), found);
    }
    return found;
  }

  /**
   * Looks up the keys in two steps, because {@code nft get element} prints nothing if any key is
   * missing. First, a dry run ({@code nft -c}) of deleting all keys reports an error for each
   * missing key. Then {@code nft get element} reads the remaining keys.
   */
  private void lookUpElementBatch(MapShape map, List<Bytes> keys, List<Element> found)
      throws IOException {
    NftElementSyntax text = new NftElementSyntax(map);
    for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      NftScriptBuilder script = new NftScriptBuilder();
      for (Bytes key : keys) {
        // Use one command per key, because nft reports only one missing key per command.
        script.endCommand();
        script.appendElementToCommand("delete element " + map.name(), key, text.formatKey(key));
      }
      Set<Bytes> missing =
          parseRefusals(map, script, nft.validateScript(script.build())).stream()
              .map(Refusal::key)
              .collect(Collectors.toSet());
      List<String> existing =
          keys.stream().filter(key -> !missing.contains(key)).map(text::formatKey).toList();
      if (existing.isEmpty()) {
        return;
      }
      try {
        List<Element> some = new ArrayList<>();
        readElements(
            map,
            "get element " + map.name() + " { " + String.join(", ", existing) + " }",
            some::add);
        found.addAll(some);
        return;
      } catch (NoSuchFileException e) {
        // An element expired after the existence check, so retry.
      }
    }
    throw new IOException(
        map.name()
            + ": the nft program cannot read the requested elements, because on each attempt one of"
            + " them expired before nft could read it");
  }

  private void readElements(MapShape map, String command, Consumer<Element> each)
      throws IOException {
    NftElementSyntax text = new NftElementSyntax(map);
    long nowMs = System.currentTimeMillis();
    throwOnError(
        map.name(),
        nft.runQuery(
            List.of(NUMERIC_PROTOCOLS_OPTION, command), line -> text.parseLine(line, nowMs, each)));
  }

  @Override
  public List<Refusal> write(MapShape map, Collection<Bytes> delete, Collection<Element> add)
      throws IOException {
    NftElementSyntax text = new NftElementSyntax(map);
    NftScriptBuilder script = new NftScriptBuilder();
    for (Bytes key : delete) {
      script.appendElementToCommand("delete element " + map.name(), key, text.formatKey(key));
    }
    for (Element element : add) {
      text.formatIfUnexpired(element)
          .ifPresent(
              each ->
                  script.appendElementToCommand(
                      "create element " + map.name(), element.key(), each));
    }
    return script.isEmpty()
        ? List.of()
        : parseRefusals(map, script, nft.applyScript(script.build()));
  }

  private List<Refusal> parseRefusals(
      MapShape map, NftScriptBuilder script, List<String> errorLines) throws IOException {
    List<Refusal> refused = script.parseRefusals(errorLines);
    if (refused.isEmpty()) {
      throwOnError(map.name(), errorLines);
    } else if (refused.get(0).key() == null && find(map.name()).isEmpty()) {
      throw new NoSuchFileException(map.name());
    }
    return refused;
  }

  private static void throwOnError(String errorContext, List<String> errorLines)
      throws IOException {
    if (!errorLines.isEmpty()) {
      String first = errorLines.get(0);
      if (first.contains("No such file or directory")) {
        throw new NoSuchFileException(errorContext);
      }
      throw new IOException(
          errorContext + ": " + first.substring(0, Math.min(200, first.length())));
    }
  }

  @Override
  public void close() {
    // There is nothing to close, because each operation runs its own nft process.
  }
}
