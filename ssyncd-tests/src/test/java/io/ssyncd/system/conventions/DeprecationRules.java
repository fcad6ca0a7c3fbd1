package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.AccessTarget;
import com.tngtech.archunit.core.domain.AccessTarget.CodeUnitAccessTarget;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.junit.ArchTest;
import java.io.IOException;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Rules for deprecation, which {@link ArchitectureRulesTest} runs. The library's public packages
 * contain internal types, which are deprecated so that a user's compiler warns about them. The
 * product itself uses these types everywhere, so the build turns javac's deprecation lint off.
 */
final class DeprecationRules {
  private static final Pattern CALLED_INTERNAL =
      Pattern.compile("This[\\s*]+(type|class|interface|method)[\\s*]+is[\\s*]+internal");

  /** Replaces javac's lint for the JDK and third-party libraries. */
  @ArchTest
  static void deprecatedApisOfOthersAreNotUsed(JavaClasses classes) {
    Set<String> uses = new TreeSet<>();
    for (JavaClass type : classes) {
      type.getDirectDependenciesFromSelf().stream()
          .map(dependency -> dependency.getTargetClass().getBaseComponentType())
          .filter(target -> isForeign(target) && isDeprecated(target.reflect()))
          .forEach(target -> uses.add(type.getSimpleName() + " uses " + target.getName()));
      type.getAccessesFromSelf().stream()
          .map(JavaAccess::getTarget)
          .filter(target -> isForeign(target.getOwner()) && isDeprecatedMember(target))
          .forEach(target -> uses.add(type.getSimpleName() + " uses " + target.getFullName()));
    }
    // Transport explains its exception.
    assertThat(uses).allMatch(use -> use.matches("Transport uses .*\\.NioEventLoopGroup\\b.*"));
  }

  /** A sentence in the Javadoc reaches no compiler, and an annotation alone gives no reason. */
  @ArchTest
  static void internalTypesInPublicPackagesAreDeprecated(JavaClasses classes) throws Exception {
    for (String name : PublicApi.libraryClasses()) {
      if (!name.contains("$")) {
        String source = sourceOf(name);
        assertThat(CALLED_INTERNAL.matcher(source).find())
            .as("%s says that it is internal; use @Deprecated and @deprecated instead", name)
            .isFalse();
        assertThat(source.contains("\n * @deprecated "))
            .as("%s has a @deprecated tag if and only if it is @Deprecated", name)
            .isEqualTo(classes.get(name).isAnnotatedWith(Deprecated.class));
      }
    }
  }

  private static String sourceOf(String name) throws IOException {
    String file = "src/main/java/" + name.replace('.', '/') + ".java";
    try (Stream<Path> modules = Files.list(Path.of(".."))) {
      return Files.readString(
          modules
              .map(module -> module.resolve(file))
              .filter(Files::exists)
              .findAny()
              .orElseThrow());
    }
  }

  private static boolean isForeign(JavaClass type) {
    return !type.isPrimitive() && !type.isArray() && !type.getName().startsWith("io.ssyncd.");
  }

  /** Uses reflection, because ArchUnit imports only the product's classes. */
  private static boolean isDeprecatedMember(AccessTarget target) {
    Class<?> owner = target.getOwner().reflect();
    if (!(target instanceof CodeUnitAccessTarget called)) {
      return Stream.of(owner.getFields())
          .anyMatch(field -> field.getName().equals(target.getName()) && isDeprecated(field));
    }
    Stream<? extends Executable> candidates =
        target.getName().equals("<init>")
            ? Stream.of(owner.getDeclaredConstructors())
            : Stream.concat(Stream.of(owner.getMethods()), Stream.of(owner.getDeclaredMethods()))
                .filter(method -> method.getName().equals(target.getName()));
    List<String> parameters =
        called.getRawParameterTypes().stream().map(JavaClass::getName).toList();
    return candidates
        .filter(DeprecationRules::isDeprecated)
        .anyMatch(
            candidate ->
                Arrays.stream(candidate.getParameterTypes())
                    .map(Class::getName)
                    .toList()
                    .equals(parameters));
  }

  private static boolean isDeprecated(AnnotatedElement element) {
    return element.isAnnotationPresent(Deprecated.class);
  }
}
