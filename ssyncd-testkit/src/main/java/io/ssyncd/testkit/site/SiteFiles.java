package io.ssyncd.testkit.site;

import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Installs a host's configuration from the examples of the tested distribution. */
final class SiteFiles {
  private static final String PLAIN_PEERS =
      """
      peers ssyncd
          peer lb1 10.0.0.1:10000
          peer lb2 10.0.0.2:10000
          peer lb3 10.0.0.3:10000
      """;

  /** A demanding baseline: it has the example's short VRRP interval, and never fails back. */
  private static final String PLAIN_KEEPALIVED =
      """
      global_defs {
          router_id lb1
          vrrp_version 3
          vrrp_higher_prio_send_advert true
          vrrp_priority -20
          enable_script_security
      }
      vrrp_script haproxy_runs {
          script "/etc/keepalived/pidof haproxy"
          user root
          interval 1
          fall 2
          rise 1
      }
      vrrp_instance VI_1 {
          state BACKUP
          nopreempt
          interface eth0
          virtual_router_id 51
          priority 103
          advert_int 0.03
          track_script {
              haproxy_runs
          }
          virtual_ipaddress {
              10.0.0.100/24
          }
      }
      """;

  private final Path deploy;
  private final Machine host;

  SiteFiles(UnpackedDistribution distribution, Machine host) {
    this.deploy = distribution.home().resolve("deploy");
    this.host = host;
  }

  void installPlain() throws IOException {
    String haproxy =
        replace(read("examples/haproxy.cfg"), "localpeer haproxy", "localpeer " + host);
    haproxy = replace(haproxy, "^peers ssyncd\n( .*\n)+", PLAIN_PEERS);
    installHaproxy(replace(haproxy, "^.*ssyncd-wait.*\n", ""));

    installKeepalived(PLAIN_KEEPALIVED);
  }

  /**
   * @param processName the name by which keepalived tells this host's daemon from the others
   */
  void installSsyncd(Path certificates, String processName) throws IOException {
    installHaproxy(read("examples/haproxy.cfg"));
    write("haproxy/ssyncd-wait.lua", read("examples/ssyncd-wait.lua"), "rw-r--r--");
    write(
        "ssyncd/ssyncd.conf",
        replace(read("examples/haproxy-tables.conf"), "node = lb1", "node = " + host),
        "rw-r--r--");
    for (String file : List.of("ca.crt", host + ".crt", host + ".key")) {
      write("ssyncd/" + file, Files.readString(certificates.resolve(file)), "rw-------");
    }
    write("keepalived/ssyncd-alive", read("keepalived/ssyncd-alive"), "rwxr-xr-x");

    installKeepalived(
        new KeepalivedExample(read("keepalived/vip-follows-leader-no-pound.conf"))
            .configText()
            .replace(" process ssyncd\n", " process " + processName + "\n"));
  }

  private void installHaproxy(String text) throws IOException {
    write(
        "haproxy/haproxy.cfg",
        replace(text, "log /dev/log local0", "log stderr local0 notice"),
        "rw-r--r--");
  }

  private void installKeepalived(String example) throws IOException {
    // The real pidof would also find the proxies of the other hosts.
    write(
        "keepalived/pidof",
        "#!/bin/sh\nread -r pid <\"/run/$1.pid\" && kill -0 $pid 2>/dev/null\n",
        "rwxr-xr-x");
    String text = replace(example, "router_id lb1$", "router_id " + host);
    Matcher priority = Pattern.compile("(?m)^ +priority (\\d+)$").matcher(text);
    text =
        priority.replaceAll(
            match -> "    priority " + (Integer.parseInt(match.group(1)) - host.index));
    write("keepalived/keepalived.conf", "net_namespace " + host + "\n" + text, "rw-r--r--");
  }

  private String read(String file) throws IOException {
    return Files.readString(deploy.resolve(file));
  }

  private void write(String file, String text, String permissions) throws IOException {
    Files.setPosixFilePermissions(
        Files.writeString(host.path("/etc/" + file), text),
        PosixFilePermissions.fromString(permissions));
  }

  private static String replace(String text, String regex, String replacement) {
    Matcher matcher = Pattern.compile(regex, Pattern.MULTILINE).matcher(text);
    if (!matcher.find()) {
      throw new IllegalStateException("The example has no match for " + regex);
    }
    return matcher.replaceAll(replacement);
  }
}
