package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * The API consists of the types that {@code docs/library.md} lists, without their members that have
 * the Javadoc tag {@code @hidden}. The Javadoc jars follow the same rule.
 */
class PublicApiTest {
  private static final Path BASELINE = Path.of("src/test/resources/api.txt");
  private static final Path CURRENT = Path.of("target/api.txt");

  private static final Pattern ROW =
      Pattern.compile("(?m)^\\| `(ssyncd-\\w+)` \\| `(io\\.ssyncd[a-z.]+)` \\|(.*)");
  private static final Pattern LISTED_TYPE = Pattern.compile("`(\\w+)`");
  private static final Pattern QUALIFIED_TYPE = Pattern.compile("(?:[a-z]\\w*\\.)+[A-Z][\\w$]*");
  private static final Pattern JAVADOC_PACKAGE =
      Pattern.compile("<include>(io/ssyncd/[a-z/]+)/\\*\\.java</include>");

  private static final Map<String, Path> directories = new TreeMap<>();
  private static final Set<String> listedTypes = new TreeSet<>();
  private static final Set<String> publicTypes = new TreeSet<>();
  private static final SortedSet<String> signatures = new TreeSet<>();

  @BeforeAll
  static void readManualAndSources() throws Exception {
    for (MatchResult row : ROW.matcher(read("docs/library.md")).results().toList()) {
      String name = row.group(2);
      directories.put(name, Path.of("..", row.group(1), "src/main/java", name.replace('.', '/')));
      matches(LISTED_TYPE, row.group(3), 1).forEach(type -> listedTypes.add(name + "." + type));
    }
    List<Path> sources = new ArrayList<>();
    List<Class<?>> types = new ArrayList<>();
    for (Map.Entry<String, Path> directory : directories.entrySet()) {
      try (Stream<Path> files = Files.list(directory.getValue())) {
        for (Path file : files.filter(each -> each.toString().matches(".*/\\w+\\.java")).toList()) {
          String name = directory.getKey() + "." + file.getFileName().toString().split("\\.")[0];
          Class<?> type = Class.forName(name, false, PublicApiTest.class.getClassLoader());
          if (Modifier.isPublic(type.getModifiers())) {
            publicTypes.add(name);
            sources.add(file);
            types.addAll(List.of(type.getNestMembers()));
          }
        }
      }
    }
    HiddenMembers hidden = new HiddenMembers(sources);
    types.forEach(type -> signatures.addAll(PublicSignatures.of(type, hidden::contains)));
    Files.writeString(CURRENT, PublicSignatures.group(signatures));
  }

  @Test
  void manualListsEveryPublicTypeOfTheApiPackages() {
    assertThat(publicTypes)
        .as("move a type that programs do not need to an internal package")
        .containsExactlyInAnyOrderElementsOf(listedTypes);
  }

  @Test
  void promisedMembersRemain() throws IOException {
    assertThat(PublicSignatures.findBreakingChanges(baseline(), signatures))
        .as("changes that break programs, and need an upgrade step in the changelog")
        .isEmpty();
  }

  @Test
  void baselineListsEveryMember() throws IOException {
    SortedSet<String> additions = new TreeSet<>(signatures);
    additions.removeAll(baseline());

    assertThat(additions)
        .as("tag these members @hidden, or promise them by copying %s to %s", CURRENT, BASELINE)
        .isEmpty();
  }

  /** This excludes Atomix, Kryo, Netty and ssyncd's internal types. */
  @Test
  void signaturesNameOnlyTheJdkAndTheApi() {
    List<String> apiTypes = signatures.stream().map(line -> line.split(":")[0]).distinct().toList();

    assertThat(signatures)
        .filteredOn(
            line ->
                matches(QUALIFIED_TYPE, line, 0).stream()
                    .anyMatch(type -> !type.startsWith("java.") && !apiTypes.contains(type)))
        .isEmpty();
  }

  @Test
  void javadocCoversExactlyTheApiPackages() throws IOException {
    assertThat(matches(JAVADOC_PACKAGE, read("pom.xml"), 1))
        .map(directory -> directory.replace('/', '.'))
        .containsExactlyInAnyOrderElementsOf(directories.keySet());
  }

  private static SortedSet<String> baseline() throws IOException {
    return PublicSignatures.ungroup(Files.readString(BASELINE));
  }

  private static List<String> matches(Pattern pattern, String text, int group) {
    return pattern.matcher(text).results().map(match -> match.group(group)).toList();
  }

  private static String read(String file) throws IOException {
    return Files.readString(Checkout.TOP.resolve(file));
  }
}
