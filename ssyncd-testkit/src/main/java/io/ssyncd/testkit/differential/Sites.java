package io.ssyncd.testkit.differential;

import static io.ssyncd.testkit.differential.Site.Trait.DERIVED_KEY;
import static io.ssyncd.testkit.differential.Site.Trait.DNS;
import static io.ssyncd.testkit.differential.Site.Trait.FOUR_THREADS;
import static io.ssyncd.testkit.differential.Site.Trait.IPV6;
import static io.ssyncd.testkit.differential.Site.Trait.LIMIT_PRECEDES_HOLD;
import static io.ssyncd.testkit.differential.Site.Trait.SHARED_TABLE;
import static io.ssyncd.testkit.differential.Site.Trait.TCP;
import static io.ssyncd.testkit.differential.Site.Trait.TLS;

import java.util.List;
import java.util.stream.Stream;

/** The configurations under test. Each starts inside the peers section. */
final class Sites {
  private static final String FRONTEND =
      """
      frontend www
          $BIND
      """;

  private static final String COOKIE_BACKEND =
      """
      backend shop@
          stick-table type string len 64 $SIZE expire 30m peers ssyncd
          stick store-response res.cook(SID)
          stick on req.cook(SID)
          $SERVERS web 8080
      """;

  private static final String HOST_ROUTING =
      """
          option forwardfor
          use_backend api@ if { hdr(host) -i api.example }
      """;

  static final List<Site> ALL =
      List.of(
          Site.of("cookie", FRONTEND + COOKIE_BACKEND),
          Site.of(
                  "tls-host-routing",
                  FRONTEND
                      + HOST_ROUTING
                      + """
                          http-request redirect scheme https unless { ssl_fc }
                          http-response set-header Strict-Transport-Security max-age=31536000
                      backend api@
                          stick-table type string len 40 $SIZE expire 1h peers ssyncd
                          stick on req.hdr(X-Api-Key)
                          $SERVERS api 8081
                      """
                      + COOKIE_BACKEND,
                  TLS)
              .withSecondRoute("api.example", "api@")
              .withScale(3, 20, 26),
          sticky("tcp-source", "type ip $SIZE expire 8h", "stick on src", TCP),
          sticky("ipv6-source", "type ipv6 $SIZE expire 30m", "stick on src", IPV6),
          sticky(
              "integer-tenant",
              "type integer $SIZE expire 1d",
              "stick on req.hdr_val(X-Tenant)",
              DERIVED_KEY),
          sticky(
              "binary-token-hash",
              "type binary len 20 $SIZE expire 2h",
              "stick on req.hdr(X-Api-Key),sha1",
              DERIVED_KEY),
          sticky("url-parameter-without-expire", "type string len 32 $SIZE", "stick on urlp(sid)"),
          sticky(
              "learned-cookie-nopurge",
              "type string len 52 $SIZE expire 3h nopurge",
              "stick store-response res.cook(SID)\n    stick match req.cook(SID)"),
          sticky(
                  "truncated-keys-by-address",
                  "type string len 24 $SIZE expire 30m srvkey addr",
                  "stick on req.cook(SID)",
                  DERIVED_KEY)
              .withScale(4, 48, 60),
          sharedTable("shared-table-same-names", "web"),
          sharedTable("shared-table-other-names", "tls"),
          Site.of(
                  "table-in-peers-section",
                  "    table sessions@ type ip $SIZE expire 30m\n"
                      + FRONTEND
                      + HOST_ROUTING
                      + """
                      backend shop@
                          stick on src table ssyncd/sessions@
                          $SERVERS web 8080
                      backend api@
                          stick on src table ssyncd/sessions@
                          $SERVERS api 8081
                      """,
                  SHARED_TABLE)
              .withSecondRoute("api.example", "api@"),
          template("server-template-by-name", "name"),
          template("server-template-by-address", "addr"),
          sticky(
                  "200-servers-long-keys",
                  "type string len 128 $SIZE expire 30m",
                  "stick on req.cook(SID)")
              .withScale(200, 600, 100),
          sticky(
                  "120-servers-longest-keys",
                  "type string len 250 $SIZE expire 30m",
                  "stick store-response res.cook(SID)\n    stick match req.cook(SID)")
              .withScale(120, 240, 250),
          Site.of("four-threads", FRONTEND + COOKIE_BACKEND, FOUR_THREADS).withScale(8, 300, 32),
          Site.of(
                  "rate-limit",
                  FRONTEND
                      + """
                          http-request track-sc0 src table rates@ if { path_beg /search }
                          http-request deny deny_status 429 if { sc_http_req_rate(0) gt 5 }
                      backend rates@
                          stick-table type ip $SIZE expire 1h store http_req_rate(1h),conn_cur peers ssyncd
                      """
                      + COOKIE_BACKEND)
              .withLimit(new Site.Limit("rates@", List.of("http_req_rate"), true, true))
              .withSummedSections(
                  FRONTEND
                      + """
                          http-request track-sc0 src table rates@-counters if { path_beg /search }
                          http-request set-var(txn.others) src,table_http_req_rate(rates@-counters.others)
                          http-request deny deny_status 429 if { sc_http_req_rate(0),add(txn.others) gt 5 }
                      """
                      + summed("rates@", "type ip $SIZE expire 1h store http_req_rate(1h),conn_cur")
                      + COOKIE_BACKEND),
          Site.of(
                  "automatic-ban",
                  FRONTEND
                      + """
                          http-request track-sc0 src table abuse@ if { path_beg /search }
                          http-request deny if { sc_get_gpc0(0) gt 0 }
                          http-request deny if { sc_http_req_rate(0) gt 5 } { sc_inc_gpc0(0) gt 0 }
                      backend abuse@
                          stick-table type ipv6 $SIZE expire 1h peers ssyncd store gpc0,http_req_rate(1h),http_err_rate(10s),bytes_out_rate(1m)
                      """
                      + COOKIE_BACKEND,
                  IPV6,
                  FOUR_THREADS)
              .withLimit(new Site.Limit("abuse@", List.of("gpc0", "http_req_rate"), true, true))
              .withSummedSections(
                  FRONTEND
                      + """
                          http-request track-sc0 src table abuse@-counters if { path_beg /search }
                          http-request set-var(txn.bans) src,table_gpc0(abuse@-counters.others)
                          http-request set-var(txn.others) src,table_http_req_rate(abuse@-counters.others)
                          http-request deny if { sc_get_gpc0(0),add(txn.bans) gt 0 }
                          http-request deny if { sc_http_req_rate(0),add(txn.others) gt 5 } { sc_inc_gpc0(0) gt 0 }
                      """
                      + summed(
                          "abuse@",
                          "type ipv6 $SIZE expire 1h store"
                              + " gpc0,http_req_rate(1h),http_err_rate(10s),bytes_out_rate(1m)")
                      + COOKIE_BACKEND),
          Site.of(
                  "ban-list-without-expire",
                  FRONTEND
                      + """
                          http-request deny if { src,table_gpt0(bans@) gt 0 }
                      backend bans@
                          stick-table type ip $SIZE store gpt0 peers ssyncd
                      """
                      + COOKIE_BACKEND)
              .withLimit(new Site.Limit("bans@", List.of("gpt0"), false, true)),
          Site.of(
                  "api-quota-in-sticky-table",
                  FRONTEND
                      + """
                      backend shop@
                          stick-table type string len 40 $SIZE expire 24h store http_req_cnt peers ssyncd
                          http-request track-sc1 req.hdr(X-Api-Key) if { path_beg /search }
                          http-request deny deny_status 429 if { sc_http_req_cnt(1) gt 5 }
                          stick on req.hdr(X-Api-Key)
                          $SERVERS web 8080
                      """)
              .withLimit(new Site.Limit("shop@", List.of("http_req_cnt"), true, false))
              .withSummedSections(
                  FRONTEND
                      + """
                      backend shop@
                          stick-table type string len 40 $SIZE expire 24h peers ssyncd
                          http-request track-sc1 req.hdr(X-Api-Key) table shop@-counters if { path_beg /search }
                          http-request set-var(txn.others) req.hdr(X-Api-Key),table_http_req_cnt(shop@-counters.others)
                          http-request deny deny_status 429 if { sc_http_req_cnt(1),add(txn.others) gt 5 }
                          stick on req.hdr(X-Api-Key)
                          $SERVERS web 8080
                      """
                      + summed("shop@", "type string len 40 $SIZE expire 24h store http_req_cnt")),
          Site.of(
                  "tcp-ban-list",
                  FRONTEND
                      + """
                          tcp-request session reject if { src,table_gpc0(bans@) gt 0 }
                      backend bans@
                          stick-table type ip $SIZE expire 1d store gpc0 peers ssyncd
                      backend shop@
                          stick-table type ip $SIZE expire 30m peers ssyncd
                          stick on src
                          $SERVERS db 8080
                      """,
                  TCP,
                  LIMIT_PRECEDES_HOLD)
              .withLimit(new Site.Limit("bans@", List.of("gpc0"), false, true))
              .withSummedSections(
                  FRONTEND
                      + """
                          tcp-request session reject if { src,table_gpc0(bans@-counters) gt 0 }
                          tcp-request session reject if { src,table_gpc0(bans@-counters.others) gt 0 }
                      backend shop@
                          stick-table type ip $SIZE expire 30m peers ssyncd
                          stick on src
                          $SERVERS db 8080
                      """
                      + summed("bans@", "type ip $SIZE expire 1d store gpc0")));

  /** In the further site, every request refreshes the entry that holds the client's ban. */
  static final List<Site> ACTIVE_ACTIVE =
      Stream.concat(
              ALL.stream(),
              Stream.of(
                  Site.of(
                          "tracked-ban-list",
                          FRONTEND
                              + """
                                  http-request track-sc0 src table bans@ if { path_beg /search }
                                  http-request deny if { sc_get_gpt0(0) gt 0 }
                              backend bans@
                                  stick-table type ip $SIZE expire 1h store gpt0 peers ssyncd
                              """
                              + COOKIE_BACKEND)
                      .withLimit(new Site.Limit("bans@", List.of("gpt0"), false, true))))
          .toList();

  private Sites() {}

  static Site named(String name) {
    return ACTIVE_ACTIVE.stream()
        .filter(site -> site.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("There is no site named " + name + "."));
  }

  /** Declares a summed table, and the table for the other balancers' sums. */
  static String summed(String table, String arguments) {
    return """
    backend %1$s
        stick-table %2$s peers ssyncd
    backend %1$s.others
        stick-table %3$s peers ssyncd
    """
        .formatted(
            table + ConfigFiles.SUMMED_SUFFIX, arguments, arguments.replace(",conn_cur", ""));
  }

  private static Site sticky(String name, String table, String rules, Site.Trait... traits) {
    String backend =
        """
        backend shop@
            stick-table %s peers ssyncd
            %s
            $SERVERS web 8080
        """;
    return Site.of(name, FRONTEND + backend.formatted(table, rules), traits);
  }

  private static Site sharedTable(String name, String secondPrefix) {
    String backends =
        """
            use_backend checkout@ if { hdr(host) -i checkout.example }
        backend shop@
            stick-table type ip $SIZE expire 30m peers ssyncd
            stick on src
            $SERVERS web 8080
        backend checkout@
            stick on src table shop@
            $SERVERS %s 8081
        """;
    return Site.of(name, FRONTEND + backends.formatted(secondPrefix), SHARED_TABLE)
        .withSecondRoute("checkout.example", "checkout@");
  }

  private static Site template(String name, String serverKey) {
    String backend =
        """
        backend shop@
            stick-table type string len 64 $SIZE expire 30m srvkey %s peers ssyncd
            stick on req.cook(SID)
            $SPARE 8080
            server-template web 8 shop.example:8080 check resolvers dns resolve-prefer ipv4 init-addr none
        """;
    return Site.of(name, FRONTEND + backend.formatted(serverKey), DNS);
  }
}
