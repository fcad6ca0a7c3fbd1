package io.ssyncd.system.leases;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.Closeable;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.StringJoiner;

/** Carries a workload's records to the test, one on each line. */
final class HistoryFile {
  private HistoryFile() {}

  /** Writes without a buffer, so that a call is on record even if the JVM is killed during it. */
  static final class Writer {
    private final OutputStream file;

    Writer(Path path) throws IOException {
      file = new FileOutputStream(path.toFile());
    }

    synchronized void record(Enum<?> event, Object... fields) {
      StringJoiner line = new StringJoiner(" ", "", "\n").add(event.name());
      for (Object field : fields) {
        line.add(String.valueOf(field).replace('\n', ' ').replace('\r', ' '));
      }
      try {
        file.write(line.toString().getBytes(UTF_8));
      } catch (IOException e) {
        LeaseWorkload.exit(e);
      }
    }
  }

  static final class Reader implements Closeable {
    private final InputStream file;
    private String incompleteLine = "";

    Reader(Path path) throws IOException {
      file = new FileInputStream(path.toFile());
    }

    List<String> readNewLines() throws IOException {
      String text = incompleteLine + new String(file.readNBytes(file.available()), UTF_8);
      int end = text.lastIndexOf('\n') + 1;
      incompleteLine = text.substring(end);
      return text.substring(0, end).lines().toList();
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
