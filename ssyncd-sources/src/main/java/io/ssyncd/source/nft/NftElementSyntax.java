package io.ssyncd.source.nft;

import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses and formats the elements of one map in the syntax of the nft program, such as {@code
 * 10.0.0.1 timeout 2m expires 1m5s7ms : 0x200}.
 */
final class NftElementSyntax {
  private static final String BEGIN = "\t\telements = {";

  /** Matches a quoted comment, a bare word, or the comma that ends an element. */
  private static final Pattern WORD = Pattern.compile("\"[^\"]*\"|[^\\s,]+|,");

  private static final Pattern PART = Pattern.compile("(\\d+)(ms|[dhms])");

  private final MapShape map;
  private final List<String> words = new ArrayList<>();
  private boolean inElementList;

  NftElementSyntax(MapShape map) {
    this.map = map;
  }

  String formatKey(Bytes key) {
    return map.key().text(map.key().swapMarks(key));
  }

  /**
   * Formats an element for an nft command, with its remaining lifetime. Returns empty if the
   * element has expired.
   */
  Optional<String> formatIfUnexpired(Element element) {
    long leftMs = element.remainingLifetimeMs(map, System.currentTimeMillis());
    if (leftMs < 0) {
      return Optional.empty();
    }
    String data = map.data().text(map.data().swapMarks(element.data()));
    return Optional.of(
        formatKey(element.key())
            + (element.timeoutMs() > 0 ? " timeout " + element.timeoutMs() + "ms" : "")
            + (leftMs > 0 ? " expires " + leftMs + "ms" : "")
            + (data.isEmpty() ? "" : " : " + data));
  }

  /**
   * Parses one line of nft's listing and passes each complete element to the consumer.
   *
   * @param listedAtMs when the listing was made, in wall-clock milliseconds since 1970
   */
  void parseLine(String line, long listedAtMs, Consumer<Element> consumer) throws IOException {
    inElementList |= line.startsWith(BEGIN);
    if (!inElementList) {
      return;
    }
    Matcher word = WORD.matcher(line);
    for (int at = line.startsWith(BEGIN) ? BEGIN.length() : 0; word.find(at); at = word.end()) {
      if (word.group().equals("}")) {
        inElementList = false;
      }
      if (!inElementList || word.group().equals(",")) {
        parseElement(listedAtMs, consumer);
        words.clear();
      } else {
        words.add(word.group());
      }
    }
  }

  private void parseElement(long listedAtMs, Consumer<Element> consumer) throws IOException {
    int colon = words.indexOf(":");
    List<String> left = colon < 0 ? words : words.subList(0, colon);
    List<String> right = colon < 0 ? List.of() : words.subList(colon + 1, words.size());
    // Skip the map's default element ("*") and elements with a rate limit, quota or connection
    // limit, because they do not bind a client to a backend.
    if (!left.isEmpty()
        && !left.get(0).equals("*")
        && NftElementLimits.findTrafficLimitExpression(left).isEmpty()) {
      long expires = parseDurationMsAfterKeyword(left, "expires");
      consumer.accept(
          new Element(
              parseFields(map.key(), left),
              parseFields(map.data(), right),
              parseDurationMsAfterKeyword(left, "timeout"),
              left.contains("expires") ? listedAtMs + expires : 0));
    }
  }

  private static long parseDurationMsAfterKeyword(List<String> words, String keyword) {
    int at = words.indexOf(keyword);
    return at < 0 || at + 1 == words.size() ? 0 : parseDurationMs(words.get(at + 1));
  }

  /** Parses a duration in nft's format, such as {@code 1d2h3m4s5ms}. */
  static long parseDurationMs(String text) {
    long sum = 0;
    for (Matcher part = PART.matcher(text); part.find(); ) {
      long number = Long.parseLong(part.group(1));
      sum +=
          switch (part.group(2)) {
            case "d" -> Duration.ofDays(number).toMillis();
            case "h" -> Duration.ofHours(number).toMillis();
            case "m" -> Duration.ofMinutes(number).toMillis();
            case "s" -> Duration.ofSeconds(number).toMillis();
            default -> number;
          };
    }
    return sum;
  }

  /**
   * Parses the concatenated fields at the start of {@code words}. Every second word is the
   * separating dot.
   */
  private static Bytes parseFields(FieldTypes types, List<String> words) throws IOException {
    List<String> fields = new ArrayList<>();
    for (int i = 0; i < types.fields().size() && 2 * i < words.size(); i++) {
      fields.add(words.get(2 * i));
    }
    return types
        .bytes(fields)
        .map(types::swapMarks)
        .orElseThrow(
            () ->
                new IOException(
                    "nft printed an element that is not of type "
                        + types
                        + ": "
                        + ClientDataRedactor.markAsPrivateText(fields.toString())));
  }
}
