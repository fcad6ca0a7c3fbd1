package io.ssyncd.haproxy.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** In the configurations, a semicolon ends a line, and {@link #expand} replaces abbreviations. */
class HoldCoverageTest {
  private static final String WAIT = "lua.ssyncd-wait unless { var(proc.ssyncd_filled) -m found }";
  private static final String COMMON =
      "backend shop; stick on src; server a 10.0.0.1:80; backend static; server b 10.0.0.2:80;"
          + " backend drained; server c 10.0.0.3:80; frontend other; bind :1; HOLD;"
          + " use_backend drained";
  private static final Set<String> REPLICATED =
      Set.of(
          "TABLE shop",
          "TABLE bans",
          "TABLE /rates",
          "TABLE own",
          "TABLE rates",
          "FILE /etc/b.acl",
          "SERVERS drained");

  private static String expand(String sections) {
    return ("defaults; mode http; " + COMMON + "; " + sections)
        .replace("WWW", "frontend www; bind :80; default_backend shop")
        .replace("TCPHOLD", "tcp-request inspect-delay 6s; tcp-request content " + WAIT)
        .replace("HOLD", "http-request " + WAIT)
        .replace("BAN", "http-request deny if { src,table_gpt0(bans) eq 1 }")
        .replace(';', '\n');
  }

  private static List<String> gaps(String text) {
    return HoldCoverage.findGaps(
        ProxySection.parseAll(text, "STAGE=live\nAPP=shop\n", new HaproxyRelease("2.6", 12)),
        resource -> REPLICATED.contains(resource.type() + " " + resource.name()));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "WWW; HOLD; BAN",
        "WWW; http-request set-header a b; http-request redirect scheme https if !{ ssl_fc }; HOLD",
        "defaults pub; mode http; HOLD; BAN; WWW",
        "defaults pub; mode http; BAN; WWW; TCPHOLD",
        "defaults pub; mode http; BAN; defaults; mode http; WWW; HOLD",
        "defaults a; mode http; HOLD; defaults b; frontend w from a; bind :80; default_backend"
            + " shop",
        "defaults a; mode http; defaults b from a; WWW; HOLD",
        "WWW; mode tcp; TCPHOLD; tcp-request content reject if { src,in_table(bans) }",
        "WWW; mode tcp; tcp-request content switch-mode http; HOLD",
        "WWW; tcp-request connection expect-proxy layer4 if { src 10.0.0.10 }; HOLD",
        "WWW; tcp-request connection track-sc0 src table local; HOLD",
        "WWW; acl banned src,in_table(bans); HOLD; http-request deny if banned",
        "WWW; acl ok var(proc.ssyncd_filled) -m found; http-request pause 40ms unless ok; BAN",
        "WWW; disabled",
        "WWW; http-request redirect scheme https",
        "WWW; redirect scheme https code 301",
        "WWW; http-request use-service prometheus-exporter",
        "WWW; .if feature(LUA); HOLD; .endif",
        "WWW; .if defined(STAGE) && !version_atleast(3.2); HOLD; .endif",
        "WWW; .if streq(\"$STAGE\",test); BAN; .elif version_before(2.6.13); HOLD; .endif",
        "WWW; .if (defined(A) || defined(B)) && 1; BAN; .endif; HOLD",
        ".if 0; WWW; .if 1; BAN; .else; BAN; .endif; .endif",
        ".if feature(QUIC); WWW; .endif",
        "frontend www; bind :80; default_backend static; # BAN",
        "frontend www; bind :80; use_backend api_%[req.hdr(host)]",
        "frontend www; bind :80; default_backend b; backend b; HOLD; stick on src table shop",
        "frontend own; bind :80; http-request deny if { src_port 1 } || { src_is_local }",
        "frontend stats; bind :8404; stats uri /; default_backend shop",
        "defaults; mode http; default_backend shop; frontend stats; bind :8404; stats enable",
        "listen ready; bind :8404; http-request set-path /ready; server daemon 127.0.0.1:7780",
        "listen tls; bind :443; TCPHOLD; server in abns@in; frontend in; bind abns@in; BAN",
        "listen tls; bind :443; server in /in.sock; frontend in; bind unix@/run/in.sock; HOLD; BAN",
        "backend unbound; stick on src table shop; log-forward syslog; bind :514",
      })
  void acceptsProtectedAndStatelessFrontends(String sections) {
    assertThat(gaps(expand(sections))).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          WWW                                                   | No hold protects stick table shop in frontend www. Make the hold the first "http-request" rule of frontend www.
          WWW; # HOLD                                           | No hold protects
          WWW; mode tcp                                         | first "tcp-request content" rule of frontend www.
          WWW; BAN; HOLD                                        | In frontend www, "http-request deny" uses stick table bans before any hold.
          defaults pub; mode http; BAN; WWW; HOLD               | "http-request deny" of defaults pub uses stick table bans before any hold. Make the hold the first "http-request" rule of defaults pub.
          defaults a; mode http; BAN; defaults b; frontend w from a; bind :80; HOLD | rule of defaults a.
          WWW; HOLD; tcp-request content track-sc0 src table ssyncd/rates | uses stick table /rates before any hold. Make the hold the first "tcp-request content" rule
          WWW; TCPHOLD; tcp-request connection reject if { src_get_gpc0(bans) gt 0 } | Move such rules to "tcp-request content"
          defaults a; mode http; tcp-request connection track-sc0 src table bans; WWW; HOLD | "tcp-request connection track-sc0" of defaults a
          WWW; acl b sc_get_gpt(1,0,bans) 1; http-request deny if !b; HOLD | uses stick table bans
          WWW; http-request deny if { src -f opt@/etc/b.acl }; HOLD | uses the file /etc/b.acl
          WWW; http-request set-var(txn.secret) src,map_ip(/etc/b.acl,0); HOLD | "http-request set-var" uses the file
          WWW; mode tcp; HOLD                                   | ignored in mode tcp
          WWW; tcp-request content lua.ssyncd-wait              | Add "tcp-request inspect-delay"
          WWW; tcp-request content accept if HTTP; TCPHOLD      | "tcp-request content accept" lets clients skip the hold
          WWW; http-request set-header a %[var(proc.ssyncd_filled)] | No hold protects
          WWW; .if defined(UNSET); HOLD; .endif                 | No hold protects
          WWW; .if version_atleast(2.6); .else; HOLD; .endif    | No hold protects
          frontend own; bind :80; http-request track-sc0 src    | uses stick table own
          frontend own; bind :80; http-request deny if { src_http_req_rate gt 9 } | uses stick table own
          listen own; bind :80; stick match src                 | stick table own in listen own
          frontend w; bind :80; default_backend "${APP}"        | stick table shop in frontend w
          frontend w; bind :80; use_backend %[path,map(/h.map)] | stick table shop in frontend w
          frontend w; bind :80; default_backend drained         | the server states of backend drained
          defaults; default_backend shop; frontend w; bind :80  | stick table shop in frontend w
          listen tls; bind :443; server in abns@in; frontend in; bind abns@in; BAN | In frontend in,
          """)
  void namesTheGapAndItsRemedy(String sections, String expected) {
    assertThat(gaps(expand(sections))).singleElement().asString().contains(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {" ", "\t", " \f\013 "})
  void readsWindowsLineEndingsAndOddBlanks(String blank) {
    String held = expand("WWW; HOLD").replace(" ", blank).replace("\n", blank + "\r\n");
    String late = expand("WWW; BAN; HOLD").replace(" ", blank).replace("\n", "\r\n");

    assertThat(gaps(held)).isEmpty();
    assertThat(gaps(late)).isEqualTo(gaps(expand("WWW; BAN; HOLD"))).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "examples/haproxy.cfg",
        "examples/haproxy-active.cfg",
        "container/haproxy/haproxy.cfg"
      })
  void examplesNeedTheirHoldAndNothingMore(String file) throws IOException {
    String text = Files.readString(Path.of("..", "deploy", file));

    assertThat(gaps(text)).isEmpty();
    assertThat(gaps(text.replace(WAIT, "set-header a b"))).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"### TCP frontends", "### Without Lua"})
  void acceptsTheGuidesVariants(String heading) throws IOException {
    String guide = Files.readString(Path.of("..", "docs", "guides", "haproxy.md"));
    String lines = guide.substring(guide.indexOf(heading)).split("```", -1)[1];

    assertThat(gaps(expand("WWW;") + lines)).isEmpty();
  }

  @Test
  void toleratesTruncatedLines() {
    String text = expand("defaults a from b; WWW; acl a src -f x; BAN; TCPHOLD; .if 1; .endif");
    for (int length = 0; length < text.length(); length++) {
      assertThat(gaps(text.substring(0, length))).hasSizeLessThan(2);
    }
  }
}
