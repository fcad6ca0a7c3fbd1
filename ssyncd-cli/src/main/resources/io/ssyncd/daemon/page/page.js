// Asks the member, again and again while somebody looks.
const LOOK_MS = 2000;
const AGAIN_MS = 5000;
let next = 0;

// Where too many ask at once, some ask again.
async function ask(path, tries = 5) {
  const reply = await fetch(path, { cache: "no-store", signal: AbortSignal.timeout(AGAIN_MS) });
  if (reply.status === 503 && tries > 1) {
    await new Promise(done => setTimeout(done, 500));
    return ask(path, tries - 1);
  }
  if (!reply.ok) throw new Error(await reply.text());
  return reply.json();
}

async function curves() {
  const { at: end, stepMs, steps, more, series } = await ask(`${range}.json`);
  const known = Math.max(1, ...series.map(each => each.values.length));
  const last = Date.parse(end);
  drawn = { range, at: last, begin: last - (known - 1) * stepMs, stepMs, steps, known, more,
    series: new Map(series.map(each => [JSON.stringify(each.path), each])) };
}

async function look() {
  clearTimeout(next);
  if (document.hidden) return;
  try {
    status = await ask("status.json");
    // Another release runs there by now; a while apart, for a proxy may ask members of both in turn.
    if (status.page !== document.documentElement.dataset.page && performance.now() > 60e3) location.reload();
    if (drawn?.range !== range || Date.parse(status.at) - drawn.at > drawn.stepMs) await curves();
    silent = null;
  } catch (error) {
    silent = error.name === "Error" ? error.message : "The daemon that serves this page does not respond";
  }
  next = setTimeout(look, silent ? AGAIN_MS : LOOK_MS);
  show();
}

function choose(name) {
  range = name;
  look();
}

document.addEventListener("visibilitychange", look);
look();
