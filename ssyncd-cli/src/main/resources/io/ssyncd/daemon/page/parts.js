// What stands on the page, part by part.
const ROWS_AT_ONCE = 40;
const CHANGES_AT_ONCE = 5;
const HEALTH = { healthy: "Healthy", degraded: "Degraded", "no-quorum": "No quorum" };
const SIGNS = { healthy: "✓", degraded: "!", "no-quorum": "✕", silent: "?" };
const COLOURS = { healthy: "1f9d55", degraded: "e08a00", "no-quorum": "d3382e", silent: "808891" };
const STATES = {
  ELECTED: "catching up on the Raft log", CAUGHT_UP: "about to restore records", WRITING: "restoring records",
  VERIFIED: "records restored", INGESTING: "replicating changes", DRAINING: "stepping down",
};
const RECORD_NAMES = {
  http: ["Pound session", "Pound sessions"], recent: ["xt_recent entry", "xt_recent entries"], nft: ["nftables element", "nftables elements"],
  haproxy: ["stick-table entry", "stick-table entries"],
};
const SCOPE_NOUNS = { nft: "map", "haproxy-server": "backend", "haproxy-cert": "file" };
// Each kind of overrides is called haproxy-NOUN.
const overriddenNoun = kind => /^haproxy-(.+)/.exec(kind)?.[1];
const recordNoun = kind => overriddenNoun(kind) ? `${overriddenNoun(kind)} override` : `${kind} record`;
const allScopes = kind => `(all ${SCOPE_NOUNS[kind] ?? overriddenNoun(kind) ?? "table"}s)`;
const CLIENT_PATHS = {
  unchecked: ["Unchecked", ""], "partly-checked": ["Partly checked", ""], passing: ["Probes pass", ""], failing: ["Probes fail", "bad"],
};
const NOT_A_MEMBER = "This daemon is not a member of its cluster.";

// Why there is no answer; null if there is one.
let silent = null;
// What somebody has opened or closed, by its name.
const opened = new Map();

const be = number => (number === 1 ? "is" : "are");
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

const isActiveActive = () => status.members.some(member => member.balancer);

// One or two sentences without figures that change by themselves: they are read out.
function told() {
  const { members, leader, quorum } = status;
  const away = members.filter(isAway);
  const behind = members.filter(member => isBehind(member) || member.readiness?.state === "catching-up");
  const { there, all, needed, spare } = votes();
  if (members.length === 0) return NOT_A_MEMBER;
  if (!quorum) {
    return `Replication has stopped, because ${there < needed ? `only ${there} of ${all} voters ${be(there)} reachable and a quorum needs ${needed}`
      : "this member sees no leader that commits changes"}.`;
  }
  const head = leader === null ? "The cluster has no leader." : `${leader} is the leader.`;
  if (away.length) {
    return `${head} ${names(away)} ${be(away.length)} unreachable.${spare > 0 ? "" : " Replication continues, but the cluster cannot tolerate another failure."}`;
  }
  if (warns("digest-differs")) return `${head} The replicated state differs between members.`;
  const withdrawn = members.filter(({ balancer }) => balancer && !balancer.serving);
  if (withdrawn.length) return `${head} ${names(withdrawn)} ${be(withdrawn.length)} withdrawn.`;
  const unready = inState("not-ready");
  if (unready.length) return `${head} ${names(unready)} ${be(unready.length)} not ready${isActiveActive() ? "" : " for a failover"}.`;
  if (behind.length) return `${head} ${names(behind)} ${be(behind.length)} catching up.`;
  if (status.clientPath === "failing") return `${head} ${status.clientPathText}`;
  const faulty = members.filter(({ name }) => status.warnings.some(({ severity, fields }) => severity !== "notice" && fields.member === name));
  if (faulty.length) return `${head} ${names(faulty)} ${faulty.length === 1 ? "has" : "have"} warnings that need attention.`;
  return `${head} ${members.length === 1 ? "The cluster has no other member." : `All ${members.length} members hold the same records.`}${status.hasClientPath ? ` ${status.clientPathText}` : ""}`;
}

function head() {
  const state = silent ? "silent" : status.health;
  const word = silent ? "No response" : HEALTH[status.health];
  at("state").dataset.state = state;
  document.body.toggleAttribute("data-silent", silent !== null);
  draw(at("sign"), SIGNS[state]);
  draw(at("health"), word);
  const why = silent ? `${silent}.${status ? ` The data below is from ${moment(status.at)}.` : ""}` : told();
  draw(at("why"), why);
  document.title = `${word} – ${status ? status.cluster : location.host} – ssyncd`;
  document.querySelector("link").href = "data:image/svg+xml," + encodeURIComponent(
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><circle cx="8" cy="8" r="7" fill="#${COLOURS[state]}"/></svg>`);
  const codes = status && !silent ? status.warnings.map(warning => warning.code.replaceAll("-", " ")) : [];
  draw(at("said"), [`${word}. ${why}`, ...codes].join(" "));
  if (!status) return;
  draw(at("who"), "Cluster ", ["b", {}, status.cluster], `, as seen by ${status.node}`);
  draw(at("live"), silent ? `Last response at ${clock(status.at)}` : `Updated at ${clock(status.at)}`);
}

function answer(question, said, state, ...rest) {
  const kind = [state, said.length > 14 ? "long" : ""].join(" ").trim();
  return ["div", {}, ["dt", {}, question], ["dd", {}, ["b", kind ? { class: kind } : {}, said], ...rest.map(line => ["span", {}, line])]];
}

function sync() {
  const away = status.members.filter(isAway);
  const behind = status.members.filter(isBehind);
  if (warns("digest-differs")) return answer("In sync", "No", "bad", "the replicated state differs between members");
  if (away.length) return answer("In sync", "No", "warn", `${names(away)} ${be(away.length)} unreachable`);
  if (!status.quorum) return answer("In sync", "No", "bad", "replication has stopped");
  if (behind.length) return answer("In sync", "Catching up", "", `${names(behind)} ${be(behind.length)} behind the leader`);
  return answer("In sync", "Yes", "", status.members.length === 1 ? "the only member" : `all ${status.members.length} members`);
}

function servingBalancers() {
  const balancers = status.members.filter(member => !member.witness);
  const serving = balancers.filter(member => member.balancer?.serving);
  const lagMs = Math.max(0, ...serving.map(member => member.balancer.lagMs));
  return answer("Serving", `${serving.length} of ${balancers.length}`, serving.length === 0 ? "bad" : serving.length < balancers.length || lagMs >= 1000 ? "warn" : "",
    names(serving), ...balancers.some(isAway) ? [`unknown: ${names(balancers.filter(isAway))}`] : [], status.quorum ? `lag ${lagMs < 1000 ? "< 1 s" : lasting(lagMs)}` : "the lag grows until the quorum returns");
}

function failover() {
  const standbys = status.members.filter(member => !member.witness && member.name !== status.leader);
  const ready = standbys.filter(member => member.readiness?.state === "ready");
  const others = standbys.filter(member => !ready.includes(member));
  if (standbys.length === 0) return null;
  if (others.length === 0) return answer("Standbys ready", "All", "", names(ready));
  return answer("Standbys ready", `${ready.length} of ${standbys.length}`, ready.length ? "warn" : "bad", `${names(others)} ${be(others.length)} not ready`);
}

function vipHolder() {
  const holders = status.members.filter(member => member.holdsVip);
  const { vip } = status.keepalived;
  if (holders.length > 1) return answer("VIP holder", names(holders), "bad", "more than one member holds the VIP");
  if (holders.length === 1) return answer("VIP holder", holders[0].name, "", holders[0].name === status.leader ? "the leader" : "not the leader");
  if (vip === "unwatched") return null;
  if (vip === "unknown") return answer("VIP holder", "Unknown", "warn", "keepalived has not reported its state");
  return status.members.some(member => isAway(member) && !member.witness)
    ? answer("VIP holder", "Unknown", "warn", "no reachable member reports the VIP")
    : answer("VIP holder", "None", "bad", "no member reports the VIP");
}

function records() {
  const kinds = Object.entries(status.records)
    .map(([kind, number]) => many(number, ...RECORD_NAMES[kind] ?? [recordNoun(kind), `${recordNoun(kind)}s`]));
  return answer("Records", count(sum(Object.values(status.records))), "", ...kinds);
}

function answers() {
  const { there, all, needed, spare } = votes();
  const [last] = status.failovers;
  const reachable = `${there} of ${all} reachable`;
  draw(at("answers"),
    status.leader === null ? answer("Leader", "None", "bad", reachable)
      : answer("Leader", status.leader, "", last?.to === status.leader ? `for ${lasting(since(last.at))}` : ""),
    vipHolder(),
    sync(),
    isActiveActive() ? servingBalancers() : failover(),
    status.hasClientPath ? answer("Path to clients", ...CLIENT_PATHS[status.clientPath]) : null,
    answer("Failure tolerance", spare > 0 ? many(spare, "member", "members") : spare < 0 ? "Exceeded" : "None", spare < 0 ? "bad" : spare === 0 ? "warn" : "",
      reachable, `a quorum needs ${needed}`),
    records(),
    status.upgrade ? answer("Upgrade", "In progress", "", status.upgrade) : null);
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
      rows.push(row(path.length === 3 ? "service" : "backend", path.length === 3 ? path.at(-1) : `backend ${path.at(-1)}`, 0, values));
    }
  }
  table("sessions", [["Kind and name"], ["Records", "number"], ["Minimum – maximum", "number wide"], [drawnTime(), "curve"]],
    rows, "The cluster holds no records.");
  const left = status.moreScopes + (drawn?.more ?? 0);
  draw(at("smaller"), left ? `This table omits at least ${many(left, "smaller row", "smaller rows")}. Run ssyncdctl top to see more.` : null);
  total();
}

function total() {
  const all = under("total");
  if (!ends(all)?.[1] && Object.keys(status.records).length === 0) {
    draw(at("total"), ["figcaption", {}, "The cluster has held no records in this period."]);
    return;
  }
  if (!all || drawn.known < 2) {
    draw(at("total"), ["figcaption", {}, `The chart needs two samples. The next sample is due at ${clock(drawn.at + drawn.stepMs)}.`]);
    return;
  }
  const top = above(ends(all)?.[1] ?? 0);
  draw(at("total"),
    ["div", { class: "plot" }, curve(all, count, top), ["span", { class: "top" }, count(top)], ["span", { class: "half" }, count(top / 2)], ["span", { class: "none" }, "0"]],
    ["figcaption", {}, ["span", {}, moment(drawn.begin)],
      ["span", { class: "wide" }, drawnChanges().length ? "A dashed line marks a leader change." : ""], ["span", {}, clock(drawn.at)]]);
}

function members() {
  const role = member => {
    if (isAway(member)) return ["b", { class: "bad" }, "unreachable"];
    const what = !member.voter ? "joining" : member.role === "leader" ? "leader" : member.role === "candidate" ? "candidate" : "follower";
    return ["div", {}, what, member.witness ? " (witness)" : null, STATES[member.state] ? ["div", { class: "dim" }, STATES[member.state]] : null];
  };
  const contact = ({ name, lastContactMs }) => name === status.node ? "(local)"
    : lastContactMs === null ? `none since ${status.node} started` : lastContactMs < 1000 ? "just now" : `${lasting(lastContactMs)} ago`;
  const watchesVip = status.keepalived.vip !== "unwatched" || status.members.some(member => member.holdsVip);
  const vip = member => !watchesVip || member.witness ? "–" : isAway(member) ? "unknown" : member.holdsVip ? ["b", {}, "yes"] : "no";
  // Some milliseconds are ordinary, and a curve of them looks like trouble.
  const late = member => {
    const values = under("behind", member.name);
    const most = ends(values)?.[1];
    return most === undefined ? "–" : most < 1000 ? "< 1 s"
      : ["div", { class: "late" }, ["span", {}, lasting(most)], curve(values, lasting)];
  };
  const readiness = ({ readiness, witness }) => {
    if (!readiness || witness) return "–";
    const verdict = readiness.state === "ready" ? "ready"
      : readiness.state === "catching-up" ? ["b", { class: "warn" }, "catching up"] : ["b", { class: "bad" }, "not ready"];
    return ["div", {}, verdict, ...readiness.subjects.filter(({ state }) => state !== "ready")
      .map(({ subject, reason }) => ["div", { class: "dim reason" }, `${subject}: ${reason}`])];
  };
  // A serving member advances the time every 5 s.
  const served = member => member.witness ? "–"
    : isActiveActive() ? !member.balancer ? "unknown" : member.balancer.serving ? "serving" : ["b", { class: "bad" }, "withdrawn"]
    : !member.lastServed ? "not on record"
    : member.state === "INGESTING" && since(member.lastServed) < 10e3 ? "now" : `${lasting(since(member.lastServed))} ago`;
  const lag = member => member.balancer?.lagMs ?? member.lagMs;
  const aboutClients = (...cells) => status.hasClientPath ? cells : [];
  table("members",
    [["Member"], ["Role"], ["Readiness"], ...aboutClients(["Holds VIP", "wide"], isActiveActive() ? ["Clients"] : ["Last served", "wide"]), ["Last contact"], ["Version", "wide"], ["Uptime", "number wide"],
      ["Clock offset", "number wide"], ["Lag", "number wide"], ["Peak lag", "wide"]],
    status.members.map(member => [isAway(member) ? "down" : "",
      ["div", {}, member.name, ["div", { class: "dim wide" }, member.address]],
      role(member), readiness(member), ...aboutClients(vip(member), served(member)), contact(member), member.release ?? "unknown", lasting(member.uptimeMs),
      isAway(member) || member.clockOffsetMs === null ? "–" : `${member.clockOffsetMs >= .5 ? "+" : ""}${lasting(Math.round(member.clockOffsetMs))}`,
      isAway(member) || member.lagEntries === null ? "–" : lag(member) >= 1000 ? lasting(lag(member)) : "< 1 s",
      late(member)]),
    NOT_A_MEMBER);
}

// Directories that members hold equally; most clusters have none.
function files() {
  const sets = status.files ?? [];
  at("kept").hidden = sets.length === 0;
  const state = set => set.number === null ? "no version published"
    : set.coming === "staged" ? "members are checking a new version" : set.coming === "live" ? "members are reloading their services"
    : set.equal ? `in sync on ${many(set.members, "member", "members")}` : ["b", { class: "bad" }, `out of sync on ${names(set.apart.map(name => ({ name })))}`];
  table("sets", [["File set"], ["State"], ["Version", "number wide"], ["Published by", "wide"], ["Published at"]],
    sets.map(set => ["", set.name, state(set), set.number ?? "–", set.author ?? "–", set.at === null ? "–" : moment(set.at)]),
    "No file sets are configured.");
}

function directories() {
  const sets = status.directories ?? [];
  at("shared").hidden = sets.length === 0;
  const normal = { current: "up to date", "first-copy": "first copy", starting: "starting" };
  const faults = { behind: "behind", held: "holding local changes", full: "disk full", "marker-missing": "marker missing" };
  const state = set => normal[set.state] ?? ["b", { class: "bad" }, faults[set.state] ?? set.state];
  table("directories", [["Directory"], ["State"], ["Files", "number"], ["To fetch", "number"], ["To publish", "number wide"],
    ["Conflicts", "number wide"], ["Not replicated", "number wide"]],
    sets.map(set => ["", set.receiveOnly ? `${set.name} (receive-only)` : set.name, state(set),
      ...[set.files, set.toFetch, set.unpublished, set.conflicts, set.failed].map(count)]),
    "This member holds no shared directory.");
}

// Each dataset, and below it its copies.
function datasets() {
  const sets = status.data ?? [];
  at("copied").hidden = sets.length === 0;
  const bad = text => ["b", { class: "bad" }, text];
  const where = set => set.live === null ? "not started" : set.serving ? `live on ${set.live}` : bad(`not live on any member, last live on ${set.live}`);
  const state = copy => !copy.reachable ? bad("unreachable") : copy.state === "none" ? bad("no replica") : copy.state === "same" ? "up to date" : copy.state;
  const age = ({ ageSeconds }) => ageSeconds === null ? "–" : ageSeconds < 60 ? `${ageSeconds} s` : lasting(1000 * ageSeconds);
  table("datasets", [["Dataset and replicas"], ["State"], ["Generation", "number wide"], ["Replica age", "number"]],
    sets.flatMap(set => [["", set.name, where(set), set.generation ?? "–", "–"],
      ...(set.live === null ? [] : set.copies).map(copy => ["service", copy.member, state(copy), copy.holds ?? "–", age(copy)])]),
    "No datasets are configured.");
}

function failovers() {
  const all = status.failovers;
  const open = opened.get("failovers") ?? false;
  const some = open ? all : all.slice(0, CHANGES_AT_ONCE);
  draw(at("more"), all.length > CHANGES_AT_ONCE ? ["button", { type: "button", "aria-expanded": open,
    onclick: () => { opened.set("failovers", !open); show(); } }, open ? `Show only the latest ${CHANGES_AT_ONCE}` : `Show ${all.length - some.length} more`] : null);
  // Before the first one that this daemon knows of nobody was missed.
  const steps = change => [change.from === null ? null : change.leaderlessMs, change.verifiedMs,
    change.ingestingMs === null || change.verifiedMs === null ? null : Math.max(0, change.ingestingMs - change.verifiedMs)];
  const longest = Math.max(1, ...some.map(change => sum(steps(change))));
  table("failovers",
    [["When"], ["Leader"], ["Election time", "number step led"], ["Restore time", "number step written"],
      ["Time to resume replication", "number step collects"], ["Total time", "curve wide"]],
    some.map(change => ["", ["time", { datetime: change.at, title: moment(change.at) }, `${lasting(since(change.at)).replace(/ h .*/, " h")}`,
      ["span", { class: "wide" }, " ago ", ["span", { class: "dim" }, moment(change.at)]]],
      ["span", {}, change.from === null || change.from === change.to ? null : ["span", { class: "wide" }, `${change.from} → `],
        change.from === change.to ? `${change.to} (re-elected)` : change.to],
      ...steps(change).map(lasting), bar(steps(change), longest)]),
    "No leader has been elected since this daemon started.");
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
  if (!feed.started) return "replication was stopped by an operator";
  if (feed.ingesting && feed.sink !== "FAILED") return "replicating changes to the other members";
  if (feed.sink === "FAILED") return ["b", { class: "bad" }, "the last write of records failed"];
  if (status.role === "leader") return feed.sink === "WRITING" ? "restoring records" : "not replicating changes yet";
  const kept = status.materialise.sinks.find(each => each.kind === feed.kind && each.scope === feed.scope);
  if (!kept) return "no standby sync; records are restored on promotion";
  if (kept.lagEntries === 0) return "standby sync is up to date";
  return feed.sink === "VERIFIED" ? `standby sync is ${many(kept.lagEntries, "log entry", "log entries")} behind`
    : feed.sink === "PARTIAL" ? ["b", { class: "bad" }, "some records were rejected"] : "standby sync has not completed yet";
}

function feeds() {
  draw(at("fed"), `Replication on ${status.node}`);
  table("feeds",
    [["Farm, tables or maps"], ["Connected to proxy or kernel"], ["State"]],
    status.feeds.map(feed => ["", feed.scope === "*" && feed.kind !== "http" ? scopeName(feed.kind, allScopes(feed.kind)) : scopeName(feed.kind, feed.scope),
      feed.connected ? "yes" : ["b", { class: "bad" }, "no"], sink(feed)]),
    "This member is a witness, or it has no farm, table or map configured.");
}

function show() {
  head();
  at("rest").hidden = status === null;
  if (status && !silent) [answers, warnings, sessions, files, directories, datasets, failovers, members, feeds].forEach(part => part());
}
