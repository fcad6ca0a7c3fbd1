package io.ssyncd.directories.replica;

import io.ssyncd.directories.replica.LocalCluster.Member;
import io.ssyncd.files.Hash;
import io.ssyncd.session.Bytes;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.release.RecordedBytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Records a release's shared directory, for {@code scripts/record-baseline}. {@code directory.tgz}
 * holds the files, indexes and trash of three members. {@code protocol.txt} holds a request of each
 * type to the member {@code a}, and its response.
 */
final class DirectoryRecorder {
  static final String ARCHIVE = "directory.tgz";
  static final String PROTOCOL = "protocol.txt";
  static final String RESPONSE = "-response";

  // The offsets of the fields in a poll's response that differ after each start.
  private static final int NEXT_SEQUENCE = 8;
  private static final int AGE = 34;

  private final Member server;
  private final Map<String, Bytes> transcript = new LinkedHashMap<>();

  private DirectoryRecorder(Member server) {
    this.server = server;
  }

  /** The arguments are the output directory and a scratch directory. */
  public static void main(String[] args) throws Exception {
    Path base = Path.of(args[1], "directory");
    try (LocalCluster cluster = new LocalCluster(base)) {
      makeChanges(cluster);
    }
    // The POSIX format keeps the nanoseconds of modification times, which the index holds.
    ExternalCommand.run(
            List.of(
                "tar",
                "--format=posix",
                "--acls",
                "-czf",
                Path.of(args[0], ARCHIVE).toString(),
                "-C",
                base.toString(),
                "."))
        .assertSuccess();
    try (LocalCluster cluster = new LocalCluster(base)) {
      cluster.start();
      RecordedBytes.write(
          Path.of(args[0], PROTOCOL), new DirectoryRecorder(cluster.a).sendEachRequest());
    }
  }

  /** Leaves {@code c} with an old copy of a file that the others have deleted. */
  private static void makeChanges(LocalCluster cluster) throws Exception {
    cluster.start();
    for (String name : List.of("kept", "replaced", "deleted", "moved", "missed")) {
      cluster.b.write("img/" + name, "first " + name);
    }
    cluster.b.shell("chmod 640 img/kept; ln -s img/kept link; mkdir empty");
    cluster.b.shell("setfacl -m u:daemon:r img/kept; setfacl -d -m g:54321:rx empty");
    cluster.awaitEqual();
    cluster.c.write("img/replaced", "second");
    cluster.c.shell("rm img/deleted; mv img/moved renamed");
    cluster.awaitEqual();

    cluster.a.isolated = true;
    cluster.a.write("conflict", "loser", 1_000_000);
    cluster.b.write("conflict", "winner", 2_000_000);
    LocalCluster.until(() -> cluster.c.has("conflict"));
    cluster.c.stop();
    cluster.b.shell("rm img/missed");
    cluster.a.isolated = false;
    LocalCluster.until(
        () -> "winner".equals(cluster.a.read("conflict")) && !cluster.a.has("img/missed"));
  }

  private Map<String, Bytes> sendEachRequest() throws IOException {
    Feed.Page page =
        Feed.Page.readFrom(
            send("poll-extended", Protocol.POLL, out -> out.write(new byte[6 * Long.BYTES])));
    long sequence =
        page.rows().stream()
            .filter(row -> row.path().equals("img/kept"))
            .findAny()
            .orElseThrow()
            .sequence();
    send(
        "fetch",
        Protocol.FETCH,
        out -> {
          // The rest of a file from offset 2, and a row that does not exist.
          out.writeShort(2);
          for (long field : new long[] {sequence, 2, Long.MAX_VALUE, 0}) {
            out.writeLong(field);
          }
        });

    DataInputStream digest =
        send("digest-tree", Protocol.DIGEST_TREE, out -> out.writeBoolean(true));
    digest.skipNBytes(2L * Long.BYTES);
    send(
        "describe-groups",
        Protocol.DESCRIBE_GROUPS,
        out -> {
          int group = 0;
          while (digest.readLong() == 0) {
            group++;
          }
          out.writeBoolean(false);
          out.writeShort(group);
        });
    send(
        "describe-paths",
        Protocol.DESCRIBE_PATHS,
        out -> {
          out.writeBoolean(true);
          for (String path : List.of("img", "img/kept", "img/deleted", "link")) {
            out.writeUTF(path);
          }
        });

    send(
        "list-kept",
        Protocol.LIST_KEPT,
        out -> {
          out.writeUTF("");
          out.writeUTF("");
          out.writeLong(0);
        });
    long id = idOfKeptFile(/* conflicts= */ true);
    send("fetch-kept", Protocol.FETCH_KEPT, out -> out.writeLong(id));
    send("dismiss", Protocol.DISMISS, out -> out.writeLong(id));
    long trashed = idOfKeptFile(/* conflicts= */ false);
    send("delete-kept", Protocol.DELETE_KEPT, out -> out.writeLong(trashed));
    return transcript;
  }

  private long idOfKeptFile(boolean conflicts) throws IOException {
    String location =
        server.directory.listKept("", conflicts).files().stream()
            .filter(file -> file.member().equals(server.name))
            .findAny()
            .orElseThrow()
            .location();
    return HexFormat.fromHexDigitsToLong(Path.of(location).getFileName().toString());
  }

  private DataInputStream send(String name, int type, Protocol.Fields fields) throws IOException {
    Bytes request = Bytes.of(Protocol.request(type, fields));
    byte[] response = respond(server, request);
    transcript.put(name, request);
    transcript.put(name + RESPONSE, toComparable(name, response));
    return new DataInputStream(new ByteArrayInputStream(response));
  }

  static byte[] respond(Member server, Bytes request) throws IOException {
    ByteArrayOutputStream response = new ByteArrayOutputStream();
    server.directory.handle("b", request.toArray(), response);
    return response.toByteArray();
  }

  /** Clears the fields that vary, and replaces the 512 KiB of a tree's digest with their hash. */
  static Bytes toComparable(String name, byte[] response) {
    return Bytes.of(
        switch (name) {
          case "poll-extended" -> {
            // The trailer ends with a waiting time and a cursor, which depend on timing too.
            byte[] page =
                ByteBuffer.wrap(response.clone()).putLong(NEXT_SEQUENCE, 0).putLong(AGE, 0).array();
            Arrays.fill(page, page.length - 3 * Long.BYTES, page.length, (byte) 0);
            yield page;
          }
          case "digest-tree" -> Hash.newDigest().digest(response);
          default -> response;
        });
  }
}
