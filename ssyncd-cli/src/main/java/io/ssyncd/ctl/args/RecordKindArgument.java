package io.ssyncd.ctl.args;

import io.ssyncd.session.Kind;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * Parses a record kind, such as http, on the command line, and supplies the values for shell
 * completion. Completion offers only the built-in kinds. The daemon, not this class, checks whether
 * a kind is configured.
 */
public class RecordKindArgument implements ITypeConverter<String>, Iterable<String> {
  /**
   * The record kind of Pound sticky sessions. Output for this kind must match the legacy C++ tool.
   */
  public static final String HTTP = "http";

  /** The record kind of xt_recent entries. Output for this kind must match the legacy C++ tool. */
  public static final String RECENT = "recent";

  /** The record kind of nftables map elements. */
  public static final String NFT = "nft";

  /** Lists the built-in kinds for the help of an argument. */
  public static final String DESCRIPTION =
      "haproxy (stick-table entries), http (Pound sessions), recent (xt_recent entries), nft"
          + " (nftables map elements), ${bundle:overrideDescriptions}.";

  private final List<String> completions;

  RecordKindArgument() {
    this(Stream.empty());
  }

  private RecordKindArgument(Stream<String> more) {
    Stream<String> builtInKinds =
        Stream.of(Kind.values()).filter(kind -> kind != Kind.CUSTOM).map(Kind::word);
    this.completions = Stream.concat(builtInKinds, more).toList();
  }

  @Override
  public String convert(String typed) {
    String word = typed.toLowerCase(Locale.ROOT);
    if (completions.contains(word) || word.equals(Kind.CUSTOM.word())) {
      return word;
    }
    throw new TypeConversionException(
        "expected one of "
            + completions.toString().toUpperCase(Locale.ROOT)
            + " (case-insensitive) but was '"
            + typed
            + "'");
  }

  @Override
  public Iterator<String> iterator() {
    return completions.iterator();
  }

  /** Accepts a record kind or the word {@code mode}, as in {@code ssyncdctl show mode}. */
  public static final class ShowCommandArgument extends RecordKindArgument {
    public static final String MODE = "mode";

    ShowCommandArgument() {
      super(Stream.of(MODE));
    }
  }

  /** Accepts a record kind or the word {@code all}, as in {@code ssyncdctl write all}. */
  public static final class RecordKindFilterArgument extends RecordKindArgument {
    public static final String ALL = "all";

    RecordKindFilterArgument() {
      super(Stream.of(ALL));
    }
  }
}
