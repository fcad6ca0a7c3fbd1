package io.ssyncd.system.kind;

import io.ssyncd.daemon.Main;
import io.ssyncd.daemon.settings.RecordKinds;
import io.ssyncd.session.Kind;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/** Starts the ssyncd daemon with the sample record kind registered as a plug-in. */
public final class LinesDaemon {
  private LinesDaemon() {}

  /** Runs the daemon with the arguments that follow the name of the daemon's main class. */
  public static void main(String[] args) {
    RecordKinds.add(
        Kind.CUSTOM,
        (section, most, data) -> new LineEndpointFactory(Path.of(section.required("directory"))));
    int own = List.of(args).indexOf(Main.class.getName()) + 1;
    Main.main(Arrays.copyOfRange(args, own, args.length));
  }
}
