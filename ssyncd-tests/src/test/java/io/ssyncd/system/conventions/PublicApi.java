package io.ssyncd.system.conventions;

import io.ssyncd.node.SyncNode;
import io.ssyncd.sink.pound.PoundSink;
import io.ssyncd.source.pound.FarmConfig;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The API that docs/library.md and docs/internals/new-kind.md promise, as found on the class path.
 */
final class PublicApi {
  /** One class of each library module: ssyncd-raft, ssyncd-sources and ssyncd-sinks. */
  private static final List<Class<?>> MODULES =
      List.of(SyncNode.class, FarmConfig.class, PoundSink.class);

  private static final String PACKAGES =
      "io\\.ssyncd\\.(embed|session|table|log|node|source|sink)\\..*";

  /** Packages whose classes are public only so that other ssyncd packages can use them. */
  private static final String INTERNAL =
      "io\\.ssyncd\\.(log\\.atomix\\.[a-z]+|log\\.(collect|concurrent|file|io|net|process|space)|sink\\.readiness|embed\\.internal|(source|sink)\\.haproxy|source\\.(iptables|readiness|settings|socket|start)|table\\.packed|node\\.(?!diff\\.|history\\.)[a-z]+)\\..*";

  /**
   * The daemon's types that a plug-in uses. They are named as strings, so that a rename in an IDE
   * does not move them along.
   */
  private static final List<String> PLUG_IN_TYPES =
      List.of(
          "io.ssyncd.daemon.Main",
          "io.ssyncd.daemon.Services",
          "io.ssyncd.daemon.settings.RecordKinds",
          "io.ssyncd.daemon.settings.RecordKinds$Reader",
          "io.ssyncd.daemon.settings.Settings",
          "io.ssyncd.daemon.settings.Settings$Control",
          "io.ssyncd.daemon.settings.Settings$Legacy");

  /** A constructor that takes this internal type exists only for the member's own wiring. */
  private static final String RUNTIME = "io.ssyncd.node.runtime.MemberRuntime";

  /** Everything in {@code Main} but its {@code main} method exists for picocli. */
  private static final String MAIN_INTERNALS =
      "io\\.ssyncd\\.daemon\\.Main: (?!class$|.* main\\().*";

  /**
   * A built-in kind's field of this internal type is public only so that the daemon can read it.
   */
  private static final String DECLARED_SETTINGS = "io.ssyncd.source.settings.SettingGroup SETTINGS";

  private static final Pattern TYPE_NAME = Pattern.compile("io\\.ssyncd\\.[\\w.$]+");

  private PublicApi() {}

  /**
   * Returns the {@link PublicSignatures} of the library's public packages and of the daemon types
   * that plug-ins use.
   */
  static SortedSet<String> signatures()
      throws IOException, URISyntaxException, ClassNotFoundException {
    SortedSet<String> signatures = new TreeSet<>();
    for (String name : libraryClasses()) {
      signaturesOf(name).stream()
          .filter(line -> !line.contains(RUNTIME) && !line.endsWith(DECLARED_SETTINGS))
          .forEach(signatures::add);
    }
    for (String name : PLUG_IN_TYPES) {
      signaturesOf(name).stream()
          .filter(line -> !line.matches(MAIN_INTERNALS) && !namesInternalType(line))
          .forEach(signatures::add);
    }
    return signatures;
  }

  private static SortedSet<String> signaturesOf(String name) throws ClassNotFoundException {
    Class<?> type = Class.forName(name, false, PublicApi.class.getClassLoader());
    SortedSet<String> signatures = PublicSignatures.of(type);
    for (Class<?> implemented : type.getInterfaces()) {
      if (implemented.getName().matches(INTERNAL)) {
        additionsOf(implemented).forEach(line -> signatures.remove(name + line));
      }
    }
    return signatures;
  }

  /**
   * Returns the signatures, without the type's name, that an internal interface adds to its
   * superinterfaces. A public class that implements the interface does not promise them.
   */
  private static SortedSet<String> additionsOf(Class<?> internal) {
    SortedSet<String> added = withoutTypeName(internal);
    for (Class<?> inherited : internal.getInterfaces()) {
      added.removeAll(withoutTypeName(inherited));
      added.remove(": is " + inherited.getName());
    }
    added.add(": is " + internal.getName());
    return added;
  }

  private static SortedSet<String> withoutTypeName(Class<?> type) {
    SortedSet<String> lines = new TreeSet<>();
    PublicSignatures.of(type).forEach(line -> lines.add(line.substring(type.getName().length())));
    return lines;
  }

  /**
   * Returns whether a signature mentions a type outside the public API. For example, {@code
   * Settings.files()} returns types of ssyncd-files, which may change.
   */
  private static boolean namesInternalType(String signature) {
    return TYPE_NAME
        .matcher(signature)
        .results()
        .map(MatchResult::group)
        .anyMatch(type -> !isLibraryType(type) && !PLUG_IN_TYPES.contains(type));
  }

  private static boolean isLibraryType(String name) {
    return name.matches(PACKAGES) && !name.matches(INTERNAL);
  }

  /** The names of all classes in the library's public packages. */
  static List<String> libraryClasses() throws IOException, URISyntaxException {
    List<String> names = new ArrayList<>();
    for (Class<?> module : MODULES) {
      names.addAll(classesInSameModule(module));
    }
    names.removeIf(name -> !isLibraryType(name));
    return names;
  }

  /**
   * Returns the names of all classes in the jar or class directory that contains the given class.
   */
  private static List<String> classesInSameModule(Class<?> one)
      throws IOException, URISyntaxException {
    Path code = Path.of(one.getProtectionDomain().getCodeSource().getLocation().toURI());
    if (Files.isDirectory(code)) {
      return classesIn(code);
    }
    try (FileSystem archive = FileSystems.newFileSystem(code)) {
      return classesIn(archive.getPath("/"));
    }
  }

  private static List<String> classesIn(Path root) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      return files
          .map(file -> root.relativize(file).toString())
          .filter(file -> file.endsWith(".class") && !file.endsWith("-info.class"))
          .map(file -> file.substring(0, file.length() - ".class".length()).replace('/', '.'))
          .toList();
    }
  }
}
