package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.MapGlobs;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Reads and parses the output of {@code show servers state}. */
final class ServerListing {
  /** Suffices for about 200,000 servers. */
  private static final int MAX_OUTPUT_BYTES = 16 << 20;

  // Later releases of HAProxy only append columns.
  private static final int BACKEND = 1;
  private static final int NAME = 3;
  private static final int ADDRESS = 4;
  private static final int ADMIN_STATE = 6;
  private static final int WEIGHT = 7;
  private static final int CONFIGURED_WEIGHT = 8;
  private static final int SECONDS_SINCE_CHANGE = 9;
  private static final int AGENT_STATE = 14;
  private static final int HOST_NAME = 17;
  private static final int PORT = 18;
  private static final int SRV_RECORD = 19;

  private static final int HASHED_COLUMNS =
      IntStream.of(
              BACKEND,
              NAME,
              ADDRESS,
              ADMIN_STATE,
              WEIGHT,
              CONFIGURED_WEIGHT,
              HOST_NAME,
              PORT,
              SRV_RECORD)
          .map(column -> 1 << column)
          .sum();
  private static final long FNV_PRIME = 0x100000001b3L;

  private static final int AGENT_CONFIGURED = 0x02;

  private ServerListing() {}

  static String read(AdminSocket socket) throws IOException, InterruptedException {
    String output = socket.dump("show servers state", MAX_OUTPUT_BYTES);
    if (output == null) {
      throw new IOException("the list of servers exceeds " + (MAX_OUTPUT_BYTES >> 20) + " MiB");
    }
    return output;
  }

  static List<ServerRow> parseAll(String output, MapGlobs backends) throws IOException {
    Map<String, Boolean> selected = new HashMap<>();
    return Server.parseLines(
        output,
        line -> {
          String[] columns = line.split(" ", SRV_RECORD + 2);
          boolean isSelected =
              selected.computeIfAbsent(
                  columns[BACKEND],
                  name -> name.length() <= Scope.MAX_NAME_BYTES && backends.match(name));
          return isSelected ? parse(columns) : null;
        });
  }

  private static ServerRow parse(String[] columns) {
    boolean hasSrvRecord = !columns[SRV_RECORD].equals("-");
    String hostName =
        columns[HOST_NAME].equals("-") ? "" : columns[HOST_NAME] + ":" + columns[PORT];
    return new ServerRow(
        columns[BACKEND],
        columns[NAME],
        columns[ADDRESS].equals("-") ? "" : columns[ADDRESS] + ":" + columns[PORT],
        Integer.parseInt(columns[ADMIN_STATE]),
        columns[WEIGHT],
        columns[CONFIGURED_WEIGHT],
        Long.parseLong(columns[SECONDS_SINCE_CHANGE]),
        (Integer.parseInt(columns[AGENT_STATE]) & AGENT_CONFIGURED) != 0,
        hasSrvRecord ? columns[SRV_RECORD] : hostName,
        hasSrvRecord);
  }

  /** Hashes the columns of an output that an override depends on, which is cheaper than parsing. */
  static long fingerprint(String output) {
    long hash = 0;
    int column = 0;
    for (byte next : output.getBytes(StandardCharsets.ISO_8859_1)) {
      column = next == '\n' ? 0 : next == ' ' ? Math.min(column + 1, Integer.SIZE - 1) : column;
      if ((HASHED_COLUMNS >>> column & 1) != 0) {
        hash = (hash ^ next) * FNV_PRIME;
      }
    }
    return hash;
  }
}
