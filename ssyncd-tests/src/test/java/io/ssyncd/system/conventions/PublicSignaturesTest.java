package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Tests which signatures {@link PublicSignatures} lists, and which changes it reports as breaking.
 */
public class PublicSignaturesTest {
  /** A sample interface with generics, a constant, an abstract method and a default method. */
  public interface Port<T extends Comparable<T>> extends Closeable {
    int MOST = 7;

    <E extends T> List<E> read(T first, String... more) throws IOException, IllegalStateException;

    default void settle() {}
  }

  /** A sample public class that inherits a public method from a package-private superclass. */
  public static final class Open extends Hidden {
    Open(int value) {
      super(value);
    }
  }

  abstract static class Hidden {
    final int value;

    Hidden(int value) {
      this.value = value;
    }

    public int value() {
      return value;
    }
  }

  /** A sample record with two components. */
  public record Pair(String name, List<Integer> numbers) implements Either {}

  /** A sample sealed interface with one permitted subtype. */
  public sealed interface Either permits Pair {}

  private static SortedSet<String> of(Class<?> type) {
    SortedSet<String> lines = new TreeSet<>();
    PublicSignatures.of(type, member -> false)
        .forEach(line -> lines.add(line.replace(PublicSignaturesTest.class.getName() + "$", "")));
    return lines;
  }

  @Test
  void signaturesIncludeInterfaceMembersAndMarkAbstractMethods() {
    String read =
        "<E extends T> java.util.List<E> read(T, java.lang.String[]...) throws java.io.IOException";
    assertThat(of(Port.class))
        .containsExactlyInAnyOrder(
            "Port: interface<T extends java.lang.Comparable<T>> ",
            "Port: open to subtypes",
            "Port: is java.io.Closeable",
            "Port: static final int MOST = 7",
            "Port: " + read,
            "Port: void settle()",
            "Port: to implement " + read,
            "Port: to implement void close() throws java.io.IOException");
  }

  @Test
  void signaturesIncludeInheritedMethodsAndRecordMembers() {
    assertThat(of(Hidden.class)).isEmpty();
    assertThat(of(Open.class))
        .containsExactlyInAnyOrder("Open: class", "Open: is Hidden", "Open: int value()");
    assertThat(of(Pair.class))
        .contains(
            "Pair: new(java.lang.String, java.util.List<java.lang.Integer>)",
            "Pair: java.util.List<java.lang.Integer> numbers()");
    assertThat(of(Either.class))
        .containsExactlyInAnyOrder("Either: interface", "Either: permits Pair");
  }

  @Test
  void onlyRemovedSignaturesAndNewAbstractMethodsBreakTheApi() {
    SortedSet<String> released =
        new TreeSet<>(List.of("A: open to subtypes", "A: int x()", "A: to implement int x()"));

    assertThat(PublicSignatures.findBreakingChanges(released, released)).isEmpty();
    assertThat(
            PublicSignatures.findBreakingChanges(
                released,
                new TreeSet<>(
                    List.of(
                        "A: open to subtypes", "A: int x()", "A: int y()", "B: to implement z"))))
        .isEmpty();
    assertThat(
            PublicSignatures.findBreakingChanges(
                released,
                new TreeSet<>(List.of("A: open to subtypes", "A: long x()", "A: to implement y"))))
        .containsExactly("asked besides: A: to implement y", "gone or changed: A: int x()");
  }
}
