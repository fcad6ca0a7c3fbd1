package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The paths of a test cluster member's files. */
record MemberFiles(Path directory) {
  Path configFile() {
    return directory.resolve("ssyncd.conf");
  }

  Path dataDirectory() {
    return directory.resolve("data");
  }

  Path controlSocket() {
    return directory.resolve("run/ssyncd.sock");
  }

  Path logFile() {
    return directory.resolve("ssyncd.log");
  }

  Path keepalivedTrackFile() {
    return directory.resolve("ready");
  }

  Path clockOffsetFile() {
    return directory.resolve("clock");
  }

  /** Returns the directory for the sockets and configuration files of the member's Pounds. */
  Path poundDirectory() {
    return directory.resolve("pound");
  }

  Path poundConfig(String farm) {
    return poundDirectory().resolve(farm + ".cfg");
  }

  private static String buildTlsConfigSection(ClusterSpec spec, String name) {
    if (!spec.tls) {
      return "tls { enabled = false }";
    }
    Path files = certificateDirectory(spec);
    return "tls { certificate = \"%s\", key = \"%s\", ca = \"%s\" }"
        .formatted(
            files.resolve(name + ".crt"), files.resolve(name + ".key"), files.resolve("ca.crt"));
  }

  /** Returns the directory with the cluster's certificates and keys, including the CA key. */
  static Path certificateDirectory(ClusterSpec spec) {
    return spec.directory.resolve("tls");
  }

  void writeConfigFiles(ClusterSpec spec, String name, List<Host> hosts) throws IOException {
    Files.createDirectories(poundDirectory());
    StringBuilder farms = new StringBuilder();
    for (Farm farm : spec.farms.values()) {
      Path config = poundConfig(farm.name());
      Files.writeString(config, PoundCfgWriter.write(farm));
      farms.append("      \"%s\" { config = \"%s\" }\n".formatted(farm.name(), config));
    }
    StringBuilder members = new StringBuilder();
    List<String> known = spec.configuredMembers.getOrDefault(name, spec.names);
    for (int i = 0; i < hosts.size(); i++) {
      String member = spec.names.get(i);
      if (known.contains(member)) {
        members.append(
            "      %s { address = \"%s:%d\", witness = %s }\n"
                .formatted(
                    member, hosts.get(i).address(), Host.PORT, spec.witnesses.contains(member)));
      }
    }
    String text =
        """
        ssyncd {
          node = %s
          data-dir = "%s"
          control { socket = "%s" }
          cluster {
            name = test
            election-timeout = %d ms
            heartbeat = %d ms
            %s
            members {
        %s    }
          }
          http {
            socket-dir = "%s"
            config-pattern = "%s"
            farms {
        %s    }
          }
          recent { enabled = false }
          promotion { track-file = "%s" }
          metrics { listen = off }
        }
        """
            .formatted(
                name,
                dataDirectory(),
                controlSocket(),
                spec.electionTimeout.toMillis(),
                spec.heartbeat.toMillis(),
                buildTlsConfigSection(spec, name),
                members,
                poundDirectory(),
                poundDirectory().resolve("%s.cfg"),
                farms,
                keepalivedTrackFile());
    Files.writeString(
        configFile(),
        text
            + String.join("\n", spec.lines)
            + "\n"
            + String.join("\n", spec.linesOf.getOrDefault(name, List.of()))
            + "\n",
        StandardCharsets.UTF_8);
  }
}
