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
final class ProgramMaps implements NftMaps {
  private static final Path PROGRAM = Path.of("/usr/sbin/nft");

  /** Makes nft print protocols as numbers, because their names depend on {@code /etc/protocols}. */
  private static final String NUMBERS = "-p";

  /** The maximum number of keys that one run of nft looks up. */
  private static final int KEYS_AT_ONCE = 500;

  /**
   * A lookup is retried, because an element may expire between the existence check and the read.
   */
  private static final int LOOKS = 10;

  private final NftProgram nft;

  ProgramMaps() {
    this(List.of());
  }

  /**
   * @param enter a command prefix that runs nft in another network namespace
   */
  ProgramMaps(List<String> enter) {
    this.nft = new NftProgram(enter, PROGRAM);
  }

  @Override
  public List<MapShape> all() throws IOException {
    return shapes("ruleset", "nftables");
  }

  @Override
  public Optional<MapShape> find(String name) throws IOException {
    Optional<MapName> parsed = MapName.parse(name);
    if (parsed.isEmpty()) {
      return Optional.empty();
    }
    try {
      return shapes("table " + parsed.get().ofTable(), name).stream()
          .filter(map -> map.name().equals(name))
          .findFirst();
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  @Override
  public Optional<TableRules> rules(String table) throws IOException {
    RuleText text = new RuleText(table.split(" ", 2)[0]);
    check(table, nft.print(List.of("-t", "list table " + table), text::take));
    return Optional.of(text.rules());
  }

  private List<MapShape> shapes(String what, String name) throws IOException {
    DeclarationText text = new DeclarationText();
    check(name, nft.print(List.of("-a", "-t", NUMBERS, "list " + what), text::take));
    return text.shapes();
  }

  @Override
  public void list(MapShape map, Consumer<Element> each) throws IOException {
    print(map, "list " + (map.data().fields().isEmpty() ? "set " : "map ") + map.name(), each);
  }

  @Override
  public List<Element> get(MapShape map, Collection<Bytes> keys) throws IOException {
    List<Element> found = new ArrayList<>();
    List<Bytes> wanted = List.copyOf(keys);
    for (int at = 0; at < wanted.size(); at += KEYS_AT_ONCE) {
      get(map, wanted.subList(at, Math.min(wanted.size(), at + KEYS_AT_ONCE)), found);
    }
    return found;
  }

  /**
   * Looks up the keys. {@code nft get element} prints nothing if any key is missing, so a dry-run
   * deletion first finds the missing keys.
   */
  private void get(MapShape map, List<Bytes> keys, List<Element> found) throws IOException {
    ElementText text = new ElementText(map);
    for (int look = 0; look < LOOKS; look++) {
      Script script = new Script();
      for (Bytes key : keys) {
        // Use one command per key, because nft reports only one missing key per command.
        script.end();
        script.add("delete element " + map.name(), key, text.key(key));
      }
      Set<Bytes> gone =
          refusals(map, script, nft.check(script.text())).stream()
              .map(Refusal::key)
              .collect(Collectors.toSet());
      List<String> there = keys.stream().filter(key -> !gone.contains(key)).map(text::key).toList();
      if (there.isEmpty()) {
        return;
      }
      try {
        List<Element> some = new ArrayList<>();
        print(
            map, "get element " + map.name() + " { " + String.join(", ", there) + " }", some::add);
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

  private void print(MapShape map, String command, Consumer<Element> each) throws IOException {
    ElementText text = new ElementText(map);
    long nowMs = System.currentTimeMillis();
    check(map.name(), nft.print(List.of(NUMBERS, command), line -> text.read(line, nowMs, each)));
  }

  @Override
  public List<Refusal> write(MapShape map, Collection<Bytes> delete, Collection<Element> add)
      throws IOException {
    ElementText text = new ElementText(map);
    Script script = new Script();
    for (Bytes key : delete) {
      script.add("delete element " + map.name(), key, text.key(key));
    }
    for (Element element : add) {
      text.left(element)
          .ifPresent(each -> script.add("create element " + map.name(), element.key(), each));
    }
    return script.isEmpty() ? List.of() : refusals(map, script, nft.apply(script.text()));
  }

  private List<Refusal> refusals(MapShape map, Script script, List<String> complaints)
      throws IOException {
    List<Refusal> refused = script.refusals(complaints);
    if (refused.isEmpty()) {
      check(map.name(), complaints);
    } else if (refused.get(0).key() == null && find(map.name()).isEmpty()) {
      throw new NoSuchFileException(map.name());
    }
    return refused;
  }

  private static void check(String what, List<String> complaints) throws IOException {
    if (!complaints.isEmpty()) {
      String first = complaints.get(0);
      if (first.contains("No such file or directory")) {
        throw new NoSuchFileException(what);
      }
      throw new IOException(what + ": " + first.substring(0, Math.min(200, first.length())));
    }
  }

  @Override
  public void close() {
    // No resources are held between runs of nft.
  }
}
