package io.ssyncd.testkit.differential;

import java.nio.file.Path;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Renders a site's haproxy.cfg.
 *
 * <p>A site's text has these placeholders: {@code $BIND} for the listener, the hold and the default
 * backend; {@code $SIZE} for a table's size; {@code $SERVERS PREFIX PORT} for a backend's servers;
 * and {@code @} for the round's suffix, which keeps the tables of different rounds apart.
 *
 * <p>No result may depend on a balancing algorithm's luck. A login therefore names its server in
 * the PROXY header, and every backend balances all other requests to a spare server on which no
 * client logs in. A returning client reaches the spare exactly if it has no usable entry.
 */
final class ConfigFiles {
  /** A table through which the drill sends markers, to learn when earlier changes have arrived. */
  static final String MARKER_TABLE = "marker@";

  /** Ends the name of every summed table. */
  static final String SUMMED_SUFFIX = "-counters";

  static final String SUMMED_MARKER_TABLE = MARKER_TABLE + SUMMED_SUFFIX;

  /** The optional backend. Clients select it by the destination port in the PROXY header. */
  static final Site.Route BLOG = new Site.Route("blog.example", "blog@", 8082);

  static final int CLIENT_PORT = 8000;

  private static final Pattern SERVERS = Pattern.compile("\\$SERVERS (\\w+) (\\d+)");

  // Checks are slow, so that an overloaded host cannot fail them. The drill announces outages.
  private static final String DEFAULTS =
      """
      defaults
          mode %s
          maxconn 200
          timeout connect 60s
          timeout client 90s
          timeout server 90s
          option httpchk
          default-server inter 60s fall 1 rise 1
      """;

  // After a reload, the old process empties its tables while it still serves its last clients. The
  // drill must recognise those clients, because both setups lose a random few of them.
  private static final String MARK_IF_STOPPING =
      "http-after-response set-header X-Stopping 1 if { stopping }\n";
  private static final String REJECT_IF_STOPPING = "tcp-request content reject if { stopping }\n";

  private static final String RESOLVERS =
      """
      resolvers dns
          nameserver local %s
          timeout resolve 100ms
          hold obsolete 1ms
      """;

  private static final String BLOG_BACKEND =
      """
      backend blog@
          stick-table type ipv6 $SIZE expire 30m peers ssyncd
          stick on src
          $SERVERS blog 8082
      """;

  private final Site site;
  private final String suffix;
  private final Machines machines;
  private final Path certificate;

  ConfigFiles(Site site, String suffix, Machines machines, Path certificate) {
    this.site = site;
    this.suffix = suffix;
    this.machines = machines;
    this.certificate = certificate;
  }

  /** The lines in which a plain peer and an ssyncd member differ. */
  record Setup(String global, String peers, String httpHold, String tcpHold, boolean sums) {}

  /** Returns the name that a table or backend has in this round. */
  String name(String withPlaceholder) {
    return withPlaceholder.replace("@", suffix);
  }

  String render(Setup setup, String address, Deployment deployment) {
    boolean tcp = site.has(Site.Trait.TCP);
    String bind =
        "bind %s:%d accept-proxy%s\n%s%s    default_backend shop@"
            .formatted(
                address,
                CLIENT_PORT,
                site.has(Site.Trait.TLS) ? " ssl crt " + certificate + " alpn h2,http/1.1" : "",
                tcp ? setup.tcpHold() : setup.httpHold(),
                deployment.hasBlog() ? "    use_backend blog@ if { dst_port 8082 }\n" : "");
    String sections =
        (setup.sums() && site.hasSummedLimit()
                ? Objects.requireNonNull(site.limit()).summedSections()
                : site.sections())
            + (setup.sums()
                ? Sites.summed(MARKER_TABLE, "type integer size 10k expire 1h store gpc0")
                : "")
            + (deployment.hasBlog() ? BLOG_BACKEND : "")
            + Bans.SECTIONS.replace(
                "$GATE",
                "bind %s:%d accept-proxy\n%s".formatted(address, Bans.PORT, setup.httpHold()))
            + "backend marker@\n"
            + "    stick-table type integer size 10k expire 1h store gpt0 peers ssyncd\n";
    sections =
        SERVERS
            .matcher(sections)
            .replaceAll(
                match ->
                    Matcher.quoteReplacement(servers(match.group(1), match.group(2), deployment)))
            .replace(
                "$SPARE ",
                (tcp ? REJECT_IF_STOPPING : MARK_IF_STOPPING)
                    + "    balance first\n"
                    + "    use-server %[fc_pp_unique_id] if { fc_pp_unique_id -m found }\n"
                    + "    server spare "
                    + machines.address(Machines.SPARE)
                    + ":")
            .replace(
                "$SIZE",
                "size "
                    + deployment.tableSize()
                    + (deployment.storesMoreData() ? " store gpc1" : ""))
            .replace("$BIND", bind);
    return "global\n"
        + setup.global()
        + "    maxconn 500\n"
        + "    nbthread %d\n".formatted(site.has(Site.Trait.FOUR_THREADS) ? 4 : 1)
        + DEFAULTS.formatted(tcp ? "tcp" : "http")
        + (site.has(Site.Trait.DNS) ? RESOLVERS.formatted(machines.nameServer()) : "")
        + "peers ssyncd\n"
        + setup.peers()
        + name(sections);
  }

  private String servers(String prefix, String port, Deployment deployment) {
    StringBuilder text = new StringBuilder("$SPARE " + port);
    for (Deployment.Server server : deployment.servers()) {
      text.append(
          "\n    server %s%s %s:%s check"
              .formatted(prefix, server.suffix(), machines.address(server.machine()), port));
    }
    return text.toString();
  }
}
