package io.ssyncd.source.nft;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses the declarations of maps and sets from the output of {@code nft -a -t list}, line by line.
 */
final class NftDeclarationParser {
  private static final Pattern TABLE = Pattern.compile("table (\\S+ \\S+) \\{ # handle (\\d+)");
  private static final Pattern MAP = Pattern.compile("\t(?:map|set) (\\S+) \\{ # handle (\\d+)");
  private static final Pattern LINE = Pattern.compile("\t\t(\\S+) ?(.*)");

  private static final Map<String, Integer> FLAGS =
      Map.of(
          "constant", NftSetDeclaration.CONSTANT,
          "interval", NftSetDeclaration.INTERVAL,
          "timeout", NftSetDeclaration.TIMEOUT);

  /** Maps the names that can appear after {@code type} or {@code typeof} to field types. */
  private static final Map<String, FieldType> FIELDS = new HashMap<>();

  static {
    for (FieldType type : FieldType.values()) {
      FIELDS.put(type.word(), type);
    }
    for (String end : List.of("saddr", "daddr")) {
      FIELDS.put("ip " + end, FieldType.IPV4_ADDR);
      FIELDS.put("ip6 " + end, FieldType.IPV6_ADDR);
      FIELDS.put("ether " + end, FieldType.ETHER_ADDR);
    }
    for (String protocol : List.of("tcp", "udp", "udplite", "sctp", "dccp", "th")) {
      FIELDS.put(protocol + " sport", FieldType.INET_SERVICE);
      FIELDS.put(protocol + " dport", FieldType.INET_SERVICE);
    }
    for (String protocol : List.of("meta l4proto", "ip protocol", "ip6 nexthdr")) {
      FIELDS.put(protocol, FieldType.INET_PROTO);
    }
    FIELDS.put("meta mark", FieldType.MARK);
    FIELDS.put("ct mark", FieldType.MARK);
  }

  private static final Set<String> OBJECTS =
      Set.of("counter", "quota", "limit", "secmark", "synproxy", "ct helper", "ct timeout");

  private final List<MapShape> shapes = new ArrayList<>();
  private String table = "";
  private long tableHandle;

  /** The name of the map that is being parsed, or an empty string between maps. */
  private String mapName = "";

  private long handle;
  private final Map<String, String> properties = new HashMap<>();

  List<MapShape> parsedMaps() {
    return List.copyOf(shapes);
  }

  void parseLine(String line) {
    Matcher matcher = LINE.matcher(line);
    if (!mapName.isEmpty() && matcher.matches()) {
      properties.put(matcher.group(1), matcher.group(2));
    } else if (!mapName.isEmpty() && line.equals("\t}")) {
      MapName.parse(table + " " + mapName)
          .ifPresent(name -> shapes.add(buildDeclaration(name).toMapShape(tableHandle)));
      mapName = "";
    } else if (matcher.usePattern(MAP).matches()) {
      mapName = matcher.group(1);
      handle = Long.parseLong(matcher.group(2));
      properties.clear();
    } else if (matcher.usePattern(TABLE).matches()) {
      table = matcher.group(1);
      tableHandle = Long.parseLong(matcher.group(2));
    }
  }

  private NftSetDeclaration buildDeclaration(MapName name) {
    String[] types =
        propertyValueOrEmpty(properties.containsKey("type") ? "type" : "typeof").split(" : ", 2);
    String data = types.length > 1 ? types[1] : "";
    int flags = OBJECTS.contains(data) ? NftSetDeclaration.OBJECTS : 0;
    flags |= data.equals("verdict") ? NftSetDeclaration.VERDICTS : 0;
    flags |= properties.containsKey("timeout") ? NftSetDeclaration.TIMEOUT : 0;
    for (String flag : propertyValueOrEmpty("flags").split(",")) {
      flags |= FLAGS.getOrDefault(flag, 0);
    }
    // nft prints the map's per-element statements, such as counters and limits, on one line.
    // Collect the words of that line. The "properties" map stores each line under its first word,
    // so try every keyword with which the line can start.
    Stream<String> statementWords =
        Stream.of("counter", "last", "limit", "quota", "ct")
            .filter(properties::containsKey)
            .flatMap(first -> Stream.of((first + " " + propertyValueOrEmpty(first)).split(" ")));
    return new NftSetDeclaration(
        name,
        handle,
        flags,
        parseTypes(types[0]),
        data.isEmpty() ? Optional.of(FieldTypes.NONE) : parseTypes(data),
        NftElementSyntax.parseDurationMs(propertyValueOrEmpty("timeout")),
        Integer.parseInt("0" + propertyValueOrEmpty("size")),
        NftElementLimits.findTrafficLimitExpression(statementWords.toList()));
  }

  private String propertyValueOrEmpty(String propertyName) {
    return properties.getOrDefault(propertyName, "");
  }

  /**
   * Parses a concatenated type, such as {@code ipv4_addr . inet_service}. Returns empty if a field
   * type is unsupported.
   */
  private static Optional<FieldTypes> parseTypes(String text) {
    List<FieldType> fields = new ArrayList<>();
    for (String field : text.split(" \\. ")) {
      FieldType type = FIELDS.get(field);
      if (type == null) {
        return Optional.empty();
      }
      fields.add(type);
    }
    return Optional.of(new FieldTypes(fields));
  }
}
