// What stands on the page, part by part.
const ROWS_AT_ONCE = 40;
const CHANGES_AT_ONCE = 5;
const HEALTH = { healthy: "Healthy", degraded: "Degraded", "no-quorum": "No quorum" };
const SIGNS = { healthy: "✓", degraded: "!", "no-quorum": "✕", silent: "?" };
const COLOURS = { healthy: "1f9d55", degraded: "e08a00", "no-quorum": "d3382e", silent: "808891" };
const STATES = {
  ELECTED: "was elected", CAUGHT_UP: "has caught up", WRITING: "writes sessions", VERIFIED: "has written sessions",
  INGESTING: "collects sessions", DRAINING: "steps down",
};

// Why there is no answer; null if there is one.
let silent = null;
// What somebody has opened or closed, by its name.
const opened = new Map();

const isAway = member => !member.reachable;
// Less than a second is ordinary. One that has just come has not said how far it is.
const isBehind = member => member.reachable && (member.lagMs === null || member.lagMs >= 1000);
const inState = state => status.members.filter(member => member.readiness?.state === state);
const warns = code => status.warnings.some(warning => warning.code === code);

// Voters that answer, that there are, and that may still be lost.
function votes() {
  const voters = status.members.filter(member => member.voter);
  const there = voters.filter(member => member.reachable).length;
  const needed = Math.floor(voters.length / 2) + 1;
  const serving = status.members.filter(member => member.reachable && !member.witness
    && !status.warnings.some(({ code, fields }) => code === "out-of-service" && fields.member === member.name)).length;
  return { there, all: voters.length, needed, spare: Math.min(there - needed, Math.max(0, serving - 1)) };
}

// One or two sentences without figures that change by themselves: they are read out.
function told() {
  const { members, leader, quorum } = status;
  const away = members.filter(isAway);
  const behind = members.filter(member => isBehind(member) || member.readiness?.state === "catching-up");
  const { there, all, needed, spare } = votes();
  if (members.length === 0) return "This member takes no part in its cluster.";
  if (!quorum) {
    return `Sessions are not replicated: ${there < needed ? `${there} of ${all} members answer, ${needed} are needed` : "no majority keeps up"}.`;
  }
  const head = leader === null ? "Nobody leads at the moment." : `${leader} leads.`;
  if (away.length) {
    return `${head} No answer of ${names(away)}${spare > 0 ? "" : ": sessions are replicated, but no other member may fail"}.`;
  }
  if (warns("digest-differs")) return `${head} Members hold different sessions.`;
  const unready = inState("not-ready");
  if (unready.length) return `${head} ${names(unready)} ${unready.length === 1 ? "is" : "are"} not ready for a failover.`;
  if (behind.length) return `${head} ${names(behind)} ${behind.length === 1 ? "is" : "are"} catching up.`;
  return members.length === 1 ? `${head} There is no other member.` : `${head} All ${members.length} members hold the same sessions.`;
}

function head() {
  const state = silent ? "silent" : status.health;
  const word = silent ? "No answer" : HEALTH[status.health];
  at("state").dataset.state = state;
  document.body.toggleAttribute("data-silent", silent !== null);
  draw(at("sign"), SIGNS[state]);
  draw(at("health"), word);
  const why = silent ? `${silent}.${status ? ` Below is how it was at ${moment(status.at)}.` : ""}` : told();
  draw(at("why"), why);
  document.title = `${word} – ${status ? status.cluster : location.host} – ssyncd`;
  document.querySelector("link").href = "data:image/svg+xml," + encodeURIComponent(
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><circle cx="8" cy="8" r="7" fill="#${COLOURS[state]}"/></svg>`);
  const codes = status && !silent ? status.warnings.map(warning => warning.code.replaceAll("-", " ")) : [];
  draw(at("said"), [`${word}. ${why}`, ...codes].join(" "));
  if (!status) return;
  draw(at("who"), ["b", {}, status.cluster], ` as ${status.node} sees it`);
  draw(at("live"), silent ? `last answer ${clock(status.at)}` : clock(status.at));
}

function answer(question, said, state, rest) {
  const kind = [state, said.length > 14 ? "long" : ""].join(" ").trim();
  return ["div", {}, ["dt", {}, question], ["dd", {}, ["b", kind ? { class: kind } : {}, said], ["span", {}, rest]]];
}

function sync() {
  const away = status.members.filter(isAway);
  const behind = status.members.filter(isBehind);
  if (warns("digest-differs")) return answer("In sync", "No", "bad", "members hold different sessions");
  if (away.length) return answer("In sync", "No", "warn", `without ${names(away)}`);
  if (!status.quorum) return answer("In sync", "No", "bad", "nothing is replicated");
  if (behind.length) return answer("In sync", "Nearly", "", `${names(behind)} on the way`);
  return answer("In sync", "Yes", "", status.members.length === 1 ? "the only member" : `all ${status.members.length} members`);
}

function failover() {
  const standbys = status.members.filter(member => !member.witness && member.name !== status.leader);
  const ready = standbys.filter(member => member.readiness?.state === "ready");
  const others = standbys.filter(member => !ready.includes(member));
  if (standbys.length === 0) return null;
  if (others.length === 0) return answer("Standbys ready", "All", "", names(ready));
  return answer("Standbys ready", `${ready.length} of ${standbys.length}`, ready.length ? "warn" : "bad", `not ${names(others)}`);
}

function answers() {
  const { there, all, needed, spare } = votes();
  const [last] = status.failovers;
  const farms = status.scopes.filter(each => each.kind === "http");
  const kernel = status.scopes.filter(each => each.kind !== "http");
  const records = scopes => sum(scopes.map(each => each.records));
  const { vip } = status.keepalived;
  draw(at("answers"),
    status.leader === null ? answer("Leader", "Nobody", "bad", `${there} of ${all} members answer`)
      : answer("Leader", status.leader, "", last?.to === status.leader ? `for ${lasting(since(last.at))}` : ""),
    sync(),
    failover(),
    answer("May still fail", spare > 0 ? many(spare, "member", "members") : spare < 0 ? "Too many did" : "None", spare < 0 ? "bad" : spare === 0 ? "warn" : "",
      `${there} of ${all} answer, ${needed} needed`),
    answer("Sessions", count(records(farms)), "", [farms.length ? `in ${many(farms.length, "farm", "farms")}` : "in no farm",
      kernel.length ? `${count(records(kernel))} kernel entries` : ""].filter(text => text).join("; ")),
    vip === "unwatched" ? null : answer("Virtual address", vip === "here" ? status.node : vip === "elsewhere" ? "Elsewhere" : "Unknown", "",
      vip === "here" ? "on this host" : vip === "elsewhere" ? `not on ${status.node}` : ""),
    status.upgrade ? answer("Upgrade", "Under way", "", status.upgrade) : null);
}

function warnings() {
  at("warned").hidden = status.warnings.length === 0;
  // The daemon numbers the groups. The first warning of a group is its cause.
  const groups = [];
  status.warnings.forEach(warning => (groups[warning.group] ??= []).push(warning));
  const distinct = (group, field) => [...new Set(group.map(warning => warning[field]))];
  draw(at("warnings"), ...groups.map(group => {
    const [cause, ...others] = distinct(group, "text");
    return ["li", group.some(({ severity }) => severity === "critical") ? { class: "bad" } : {},
      ["h3", {}, cause], ...others.map(text => ["p", {}, text]),
      ["p", {}, "What to do: ", group[0].advice], ["p", { class: "dim" }, distinct(group, "code").join(", ")]];
  }));
}

const byName = new Intl.Collator("en", { numeric: true }).compare;
const scopeName = (kind, scope) => ["span", {}, ["span", { class: "dim" }, `${kind} `], scope];

function sessions() {
  draw(at("range"), ...Object.entries(RANGES).map(([name, title]) =>
    ["button", { type: "button", "aria-pressed": range === name, onclick: () => choose(name) }, title]));
  const parts = drawn ? [...drawn.series.values()] : [];
  const small = parts.length <= ROWS_AT_ONCE;
  // All of one moment, so that a farm has as many as its services.
  const row = (kind, title, now, values) => [kind, title, count(values?.at(-1) ?? now), between(values, count), curve(values, count)];
  const rows = [];
  for (const { kind, scope, records } of [...status.scopes].sort((a, b) => byName(a.kind + a.scope, b.kind + b.scope))) {
    const inside = parts
      .filter(({ path }) => path.length > 2 && path[0] === kind && path[1] === scope)
      .sort((a, b) => byName(a.path.join(), b.path.join()));
    const name = `${kind} ${scope}`;
    const open = opened.get(name) ?? small;
    const title = inside.length === 0 ? scopeName(kind, scope) : ["button", { type: "button", "aria-expanded": open,
      onclick: () => { opened.set(name, !open); show(); } }, scopeName(kind, scope)];
    rows.push(row("", title, records, under(kind, scope)));
    for (const { path, values } of open ? inside : []) {
      rows.push(row(path.length === 3 ? "service" : "backend", path.at(-1), 0, values));
    }
  }
  table("sessions", [["Name"], ["Now", "number"], ["Lowest – highest", "number wide"], [drawnTime(), "curve"]],
    rows, "There are no sessions.");
  const left = status.moreScopes + (drawn?.more ?? 0);
  draw(at("smaller"), left ? `and ${count(left)} or more smaller ones` : null);
  total(parts);
}

function total(parts) {
  const farms = parts.filter(({ path }) => path.length === 2 && path[0] === "http");
  if (farms.length === 0) {
    draw(at("total"), ["figcaption", {}, "There are none."]);
    return;
  }
  if (drawn.known < 2) {
    draw(at("total"), ["figcaption", {}, `The curve begins at ${clock(drawn.at + drawn.stepMs)}.`]);
    return;
  }
  const all = Array.from({ length: drawn.known }, (unused, i) => {
    const each = farms.map(({ values }) => values[i - drawn.known + values.length] ?? null).filter(value => value !== null);
    return each.length ? sum(each) : null;
  });
  const top = above(ends(all)?.[1] ?? 0);
  draw(at("total"),
    ["div", { class: "plot" }, curve(all, count, top), ["span", { class: "top" }, count(top)], ["span", { class: "half" }, count(top / 2)], ["span", { class: "none" }, "0"]],
    ["figcaption", {}, ["span", {}, moment(drawn.begin)],
      ["span", { class: "wide" }, drawnChanges().length ? "broken line: change of leader" : ""], ["span", {}, clock(drawn.at)]]);
}

function members() {
  const role = member => {
    if (isAway(member)) return ["b", { class: "bad" }, "does not answer"];
    const what = !member.voter ? "joins" : member.role === "leader" ? "leads" : member.role === "candidate" ? "looks for a leader" : "follows";
    return [what, member.witness ? "witness" : null, STATES[member.state]].filter(word => word).join(", ");
  };
  // Some milliseconds are ordinary, and a curve of them looks like trouble.
  const late = member => {
    const values = under("behind", member.name);
    const most = ends(values)?.[1];
    return most === undefined ? "–" : most < 1000 ? "less than 1 s"
      : ["div", { class: "late" }, ["span", {}, `up to ${lasting(most)}`], curve(values, lasting)];
  };
  const readiness = ({ readiness, witness }) => {
    if (!readiness || witness) return "–";
    const verdict = readiness.state === "ready" ? "ready"
      : readiness.state === "catching-up" ? ["b", { class: "warn" }, "catching up"] : ["b", { class: "bad" }, "not ready"];
    return ["div", {}, verdict, ...readiness.subjects.filter(({ state }) => state !== "ready")
      .map(({ subject, reason }) => ["div", { class: "dim" }, `${subject}: ${reason}`])];
  };
  table("members",
    [["Member"], ["State"], ["Failover"], ["Behind by", "number"], ["Clock", "number wide"], ["Address", "wide"], [`Behind, ${drawnTime().toLowerCase()}`, "curve wide"]],
    status.members.map(member => ["", member.name, role(member), readiness(member),
      isAway(member) || member.lagEntries === null ? "–" : member.lagMs >= 1000 ? lasting(member.lagMs) : "nothing",
      isAway(member) || member.clockOffsetMs === null ? "–" : `${member.clockOffsetMs >= .5 ? "+" : ""}${lasting(Math.round(member.clockOffsetMs))}`,
      member.address, late(member)]),
    "This member takes no part in its cluster.");
}

// Directories that members hold equally; most clusters have none.
function files() {
  const sets = status.files ?? [];
  at("kept").hidden = sets.length === 0;
  const state = set => set.number === null ? "no version yet"
    : set.coming === "staged" ? "a new version is being checked" : set.coming === "live" ? "members reload"
    : set.equal ? `equal on ${many(set.members, "member", "members")}` : ["b", { class: "bad" }, `not equal on ${names(set.apart.map(name => ({ name })))}`];
  table("sets", [["Set"], ["State"], ["Version", "number wide"], ["Written by", "wide"], ["When"]],
    sets.map(set => ["", set.name, state(set), set.number ?? "–", set.author ?? "–", set.at === null ? "–" : moment(set.at)]),
    "There are no sets.");
}

// Each dataset, and below it its copies.
function datasets() {
  const sets = status.data ?? [];
  at("copied").hidden = sets.length === 0;
  const bad = text => ["b", { class: "bad" }, text];
  const where = set => set.live === null ? "not started" : set.serving ? `live on ${set.live}` : bad(`not live, last on ${set.live}`);
  const state = copy => !copy.reachable ? bad("does not answer") : copy.state === "none" ? bad("no copy") : copy.state;
  const age = ({ ageSeconds }) => ageSeconds === null ? "–" : ageSeconds < 60 ? `${ageSeconds} s` : lasting(1000 * ageSeconds);
  table("datasets", [["Set and copies"], ["State"], ["Generation", "number wide"], ["Age", "number"]],
    sets.flatMap(set => [["", set.name, where(set), set.generation ?? "–", "–"],
      ...(set.live === null ? [] : set.copies).map(copy => ["service", copy.member, state(copy), copy.holds ?? "–", age(copy)])]),
    "There are no datasets.");
}

function failovers() {
  const all = status.failovers;
  const open = opened.get("failovers") ?? false;
  const some = open ? all : all.slice(0, CHANGES_AT_ONCE);
  draw(at("more"), all.length > CHANGES_AT_ONCE ? ["button", { type: "button", "aria-expanded": open,
    onclick: () => { opened.set("failovers", !open); show(); } }, open ? "Show the last ones only" : `Show ${all.length - some.length} more`] : null);
  // Before the first one that this daemon knows of nobody was missed.
  const steps = change => [change.from === null ? null : change.leaderlessMs, change.verifiedMs,
    change.ingestingMs === null || change.verifiedMs === null ? null : Math.max(0, change.ingestingMs - change.verifiedMs)];
  const longest = Math.max(1, ...some.map(change => sum(steps(change))));
  table("failovers",
    [["When"], ["Leader"], ["Nobody led", "number step led"], ["Sessions written", "number step written"],
      ["Collects", "number step collects"], ["Together", "curve wide"]],
    some.map(change => ["", ["time", { datetime: change.at, title: moment(change.at) }, `${lasting(since(change.at)).replace(/ h .*/, " h")}`,
      ["span", { class: "wide" }, " ago ", ["span", { class: "dim" }, moment(change.at)]]],
      ["span", {}, change.from === null || change.from === change.to ? null : ["span", { class: "wide" }, `${change.from} → `],
        change.from === change.to ? `${change.to} again` : change.to],
      ...steps(change).map(lasting), bar(steps(change), longest)]),
    "None since this daemon began.");
}

// The steps as long as they took, one after the other; the figures stand beside it.
function bar(steps, longest) {
  let from = 0;
  return ["svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" },
    ...["led", "written", "collects"].map((step, i) => {
      const begin = from;
      from += 100 * steps[i] / longest;
      return ["path", { class: step, d: `M${begin.toFixed(2)} 50H${from.toFixed(2)}` }];
    })];
}

// A follower's sink may be kept current; else it is as its last write left it.
function sink(feed) {
  if (!feed.started) return "stopped";
  if (feed.ingesting) return "sessions are collected here";
  if (feed.sink === "FAILED") return ["b", { class: "bad" }, "could not be written"];
  if (status.role === "leader") return feed.sink === "WRITING" ? "is written" : "not collected yet";
  const kept = status.materialise.sinks.find(each => each.kind === feed.kind && each.scope === feed.scope);
  if (!kept) return "is written when this member leads";
  if (kept.paused !== null) return `left alone: ${kept.paused}`;
  if (kept.lagEntries === 0) return "ready: has all sessions";
  return feed.sink === "VERIFIED" ? `${many(kept.lagEntries, "change", "changes")} behind`
    : feed.sink === "PARTIAL" ? ["b", { class: "bad" }, "refused some sessions"] : "not written yet";
}

function feeds() {
  draw(at("fed"), `Pound and kernel on ${status.node}`);
  table("feeds",
    [["Farm or tables"], ["Connected"], ["Sessions"]],
    status.feeds.map(feed => ["", feed.scope === "*" && feed.kind !== "http" ? `${feed.kind}, all tables` : scopeName(feed.kind, feed.scope),
      feed.connected ? "yes" : ["b", { class: "bad" }, "NO"], sink(feed)]),
    "None: this member is a witness, or nothing is configured.");
}

function show() {
  head();
  at("rest").hidden = status === null;
  if (status && !silent) [answers, warnings, sessions, files, datasets, failovers, members, feeds].forEach(part => part());
}
