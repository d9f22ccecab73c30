"use strict";
// Shows what /events says. Names, reasons and errors are anybody's words: they only ever become text.

const SILENCE_MS = 6000;
const CHANGES_SHOWN = 8;
const PHASES = [
  ["detected", "detected"], ["elected", "leader elected"], ["frozen", "replicas queried"],
  ["drained", "caught up"], ["promoted", "writes enabled"], ["announced", "VIP moved"],
];
const KINDS = {
  "first start": "First start", "failover": "Failover", "switchover": "Switchover", "restart": "Restart in place",
  "forced failover": "Forced failover", "lossy failover": "Failover that may have lost writes", restore: "Restore from a backup",
};

const at = (id) => document.getElementById(id);
let last = null; // the newest event, and when it came
let heardAt = performance.now();

// ---- words ----

function duration(ms) {
  if (ms < 999.5)
    return Math.round(ms) + " ms";
  if (ms < 9950)
    return (ms / 1000).toFixed(1) + " s";
  const s = Math.round(ms / 1000), m = Math.floor(s / 60), h = Math.floor(m / 60), d = Math.floor(h / 24);
  if (s < 100)
    return s + " s";
  if (m < 100)
    return m + " min";
  return h < 48 ? h + " h" : d + " days";
}

// "14:02", with the day unless that is today.
function when(ms, seconds) {
  const date = new Date(ms), today = new Date(nowMs());
  const options = {hour: "2-digit", minute: "2-digit"};
  if (seconds)
    options.second = "2-digit";
  if (date.toDateString() !== today.toDateString())
    Object.assign(options, {day: "numeric", month: "long"});
  if (date.getFullYear() !== today.getFullYear())
    options.year = "numeric";
  return date.toLocaleString("en-GB", options);
}

// By the clock of the host that was asked: this one's may be wrong.
function nowMs() {
  return last ? last.page.now_ms + performance.now() - heardAt : Date.now();
}

// ---- the document ----

function put(element, text) {
  if (element.textContent !== text)
    element.textContent = text;
}

// An element with a class, and texts or elements in it.
function make(name, className, ...content) {
  const element = document.createElement(name);
  if (className)
    element.className = className;
  element.append(...content.filter((part) => part !== null && part !== ""));
  return element;
}

// Rebuilds the list only when what it says has changed: a selection, the focus and a reader's place stay.
function fill(list, items, build) {
  const said = JSON.stringify(items);
  if (list.said === said)
    return;
  list.said = said;
  list.replaceChildren(...items.map(build));
}

// ---- now ----

// The phase of a change. One that takes long is none: the agent says what is missing.
function underWay(status) {
  const primary = status.primary, move = status.switchover, service = status.page.service;
  const unwritable = status.nodes.some((node) => node.findings.some((finding) => finding.name === "cannot-write"));
  if (!primary || !service || service.ms > 5000 || unwritable)
    return status.summary;
  if (!status.leader)
    return "A leader is being elected.";
  if (move && primary.node === move.from)
    return move.from + " is handing over to " + move.to + ": its writes are being stopped.";
  if (!status.nodes.some((node) => node.name === primary.node && node.reachable && node.database && node.database.state === "up"))
    return "Looking for a candidate to replace " + primary.node + ".";
  return primary.open ? "The VIP is moving to " + primary.node + "." : primary.node + " is being made writable.";
}

function primarySince(status) {
  const change = status.history[status.history.length - 1];
  const own = status.page.members[status.primary.node];
  if (change && change.at && change.to === status.primary.node)
    return " has been the primary since " + when(Date.parse(change.at));
  return own && !own.at_least ? " has been the primary since " + when(status.page.now_ms - own.ms) : " is the primary";
}

function findingsOf(status) {
  const check = status.page.check;
  return check && !check.error ? check.findings : [];
}

// {level, sentence, detail, runs}: `runs`: the clock of what is under way is of interest.
function judge(status) {
  if (!status.cluster)
    return {level: "unknown", sentence: "The agent on this host does not respond.", detail: "See systemctl status mha4rdb-agent there."};
  if (status.removed)
    return {level: "unknown", sentence: status.self + " is no longer a member.", detail: status.removed};
  if (!status.formed)
    return {level: "warn", sentence: "The cluster is not formed yet.", detail: status.summary};
  if (!status.quorum) // what it knows of the others is old
    return {level: "bad", sentence: status.self + " cannot reach a majority of the members.", detail: status.summary + ". The others may be serving: see their pages."};
  if (!status.serving && !status.writes_hang)
    return {level: "bad", sentence: "Clients cannot write.", detail: underWay(status), runs: true};
  const name = status.primary.node;
  const own = status.nodes.find((node) => node.name === name);
  const wait = own && own.database ? own.database.acknowledgement_wait_ms : 0;
  if (status.writes_hang)
    return {level: "bad", sentence: "Writes to " + name + " are hanging.", detail: status.summary};
  if (wait >= 1000)
    return {level: "warn", sentence: "Writes to " + name + " are waiting.", detail: status.summary};
  return {
    level: status.redundant && !findingsOf(status).some((finding) => finding.fatal) ? "good" : "warn",
    sentence: "Clients can write. " + name + primarySince(status) + ".",
    detail: status.switchover ? status.switchover.from + " will hand over to " + status.switchover.to + "." : status.summary,
  };
}

function showNow() {
  const silence = performance.now() - heardAt;
  const status = last;
  const silent = silence > SILENCE_MS || status.page.silent_ms !== null;
  const then = status.page.now_ms - (status.page.silent_ms || 0);
  let now = judge(status);

  if (silence > SILENCE_MS)
    now = {level: "unknown", sentence: "No response from " + (status.self || "this host") + ".", detail: "Below is the state at " + when(then, true) + ". Other members may know more."};
  else if (silent && status.cluster)
    now = {level: "unknown", sentence: "The agent on " + status.self + " does not respond.", detail: "See systemctl status mha4rdb-agent there. Below is the state at " + when(then, true) + "."};
  document.body.classList.toggle("old", silent);
  at("now").className = now.level;
  put(at("sentence"), now.sentence);
  put(at("detail"), now.detail || "");
  at("detail").classList.toggle("alone", status.redundant === false);
  showClock(now, status.page.service, silence);
  put(at("word"), silence > SILENCE_MS ? "silent for " + duration(silence) : silent ? "out of date" : "live");
  document.title = (status.cluster ? status.cluster + ": " : "") + now.sentence;
  showIcon(now.level);
}

function showClock(now, service, silence) {
  const clock = at("clock");
  clock.hidden = !now.runs || !service;
  clock.classList.toggle("runs", !clock.hidden);
  if (!clock.hidden)
    put(clock, "For " + (service.at_least ? "more than " : "") + duration(service.ms + silence));
}

// The tab shows how it is, too.
function showIcon(level) {
  const colour = {good: "#2b9a56", warn: "#d69a1a", bad: "#d93a30"}[level] || "#8b949e";
  const href = "data:image/svg+xml," + encodeURIComponent(
    '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><circle cx="8" cy="8" r="7" fill="' + colour + '"/></svg>');
  if (at("icon").href !== href)
    at("icon").href = href;
}

function showPause(status) {
  const pause = status.pause;
  at("paused").hidden = !pause;
  if (pause)
    put(at("paused"), "Paused: " + pause.holder + " is kept as the primary, and no other member is promoted. mhactl resume ends the pause.");
}

// ---- members ----

// What a node said last before it fell silent is no longer so: a dead primary would still be read-write.
function databaseOf(node) {
  return node.reachable ? node.database : null;
}

function roleOf(node) {
  const database = databaseOf(node);
  if (node.kind === "arbiter")
    return node.leader ? "arbiter, leader" : "arbiter";
  if (!database || database.state !== "up")
    return node.role || "unknown";
  return node.role + (database.open ? ", read-write" : database.read_only ? ", read-only" : "");
}

// What is wrong there, or waited for, each once.
const STOPPED = "stopped for maintenance";

function troublesOf(node) {
  if (node.health === STOPPED)
    return [];
  const vip = node.vip && node.vip.trouble, failed = node.rebuild && node.rebuild.failed;
  const health = node.reachable || !node.health || /not heard|unreachable/.test(node.health) ? node.health : "unreachable: " + node.health;
  const troubles = [node.health === "ok" ? null : health, node.waiting_for, vip && !(health || "").includes(vip) && "VIP: " + vip, failed && "rebuild failed: " + failed];
  for (const other of (node.reachable && !vip && node.vip && node.vip.readers) || [])
    troubles.push(other.trouble && "reader VIP " + other.address + ": " + other.trouble);
  if (node.reachable && node.role === "replica" && node.vip && node.vip.reader_obstacle)
    troubles.push("it takes no reader VIP: " + node.vip.reader_obstacle);
  return troubles.filter((text, i) => text && troubles.indexOf(text) === i);
}

function notesOf(status, node) {
  const notes = [], rebuild = node.rebuild;
  const drain = status.asides.find((aside) => aside.node === node.name && aside.kind === "drain");
  if (status.vip && status.vip.holder === node.name && node.reachable)
    notes.push("holds " + status.vip.address);
  for (const [list, use] of [["additional", ""], ["readers", " for readers"]])
    for (const other of (status.vip && status.vip[list]) || [])
      if (other.holder === node.name)
        notes.push("holds " + other.address + use);
  if (status.vip && status.vip.change && status.vip.change.waiting_for.includes(node.name))
    notes.push("has yet to change to the VIP " + status.vip.change.address);
  if (drain)
    notes.push(drain.reason ? "in maintenance, until mhactl maintenance " + node.name + " off" : "drained");
  if (drain && drain.note)
    notes.push("reason: " + drain.note);
  if (node.health === STOPPED)
    notes.push("its database is stopped");
  if (node.priority === 0 || node.priority > 1)
    notes.push(node.priority ? "priority " + node.priority : "never promoted");
  if (rebuild && rebuild.phase) {
    const share = rebuild.total_bytes ? " (" + Math.min(100, Math.floor(100 * rebuild.done_bytes / rebuild.total_bytes)) + " %)" : "";
    notes.push("rebuild: " + rebuild.phase + ", from " + rebuild.donor + share);
  }
  if (node.set_aside)
    notes.push("errant transactions saved in " + node.set_aside);
  for (const kept of node.kept || [])
    notes.push("keeps the data of " + kept.at + " in " + kept.path);
  return notes;
}

function memberOf(status, node) {
  const database = databaseOf(node), replicates = database && database.receiving && database.applying;
  const since = status.page.members[node.name];
  return {
    name: node.name, role: roleOf(node), troubles: troublesOf(node), notes: notesOf(status, node),
    sync: node.kind === "arbiter" ? "–" : node.in_sync ? "yes" : "no",
    version: node.database && node.database.version ? node.database.version.match(/\d[\d.]*(-MariaDB)?|$/)[0] : "–",
    figures: {lag: replicates ? duration(database.lag_ms) : "–", since: since ? (since.at_least ? "before " : "") + when(status.page.now_ms - since.ms) : "–"},
  };
}

function buildMember(member) {
  const name = make("th", "", member.name, ...member.troubles.map((text) => make("span", "trouble", text)), ...member.notes.map((text) => make("span", "note", text)));
  const row = make("tr", "", name);
  name.scope = "row";
  name.setAttribute("role", "rowheader");
  row.setAttribute("role", "row");
  for (const [key, label] of [["role", "Role"], ["lag", "Lag"], ["sync", "In sync"], ["version", "Version"], ["since", "Since"]]) {
    const hidden = make("span", "label", label), cell = make("td", member[key] === "–" ? "none" : "", hidden, make("span", key, member[key] || ""));
    hidden.setAttribute("aria-hidden", "true");
    cell.setAttribute("role", "cell");
    row.append(cell);
  }
  return row;
}

// The first member of each site stands below its name.
function buildRows(member) {
  const rows = new DocumentFragment();
  if (member.heading) {
    const cell = make("th", "", member.heading), row = make("tr", "site", cell);
    cell.colSpan = 6;
    cell.setAttribute("role", "rowheader");
    row.setAttribute("role", "row");
    rows.append(row);
  }
  rows.append(buildMember(member));
  return rows;
}

function headingOf(node) {
  return node.site ? node.site + (node.distant ? " (distant)" : "") : "No site";
}

function showFarSites(status) {
  const lines = (status.sites || []).filter((site) => site.lag).map((site) => site.name + " " + site.lag.summary + ".");
  at("far").hidden = lines.length === 0;
  put(at("far"), lines.join(" "));
}

function showMembers(status) {
  const primary = status.primary && status.primary.node;
  const rank = (node) => node.name === primary ? 0 : node.kind === "arbiter" ? 2 : 1;
  const ranked = status.nodes.slice().sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
  const sites = [...new Set(ranked.map((node) => node.site))];
  const nodes = sites.flatMap((site) => ranked.filter((node) => node.site === site));
  const members = nodes.map((node) => memberOf(status, node));
  nodes.forEach((node, i) => {
    if (status.sites && (i === 0 || nodes[i - 1].site !== node.site))
      members[i].heading = headingOf(node);
  });
  fill(at("members"), members.map((member) => Object.assign({}, member, {figures: null})), buildRows);
  members.forEach((member, i) => { // these change all the time
    for (const key of ["lag", "since"]) {
      const text = at("members").querySelectorAll("." + key)[i];
      put(text, member.figures[key]);
      text.parentNode.classList.toggle("none", member.figures[key] === "–");
    }
  });
}

// ---- promises ----

// Without the ages of those that hold, which change all the time.
function tryOf(result) {
  const broken = result.state === "failed" || result.state === "overdue";
  const where = [result.subject, result.node && "on " + result.node, result.by !== result.node && "tried from " + result.by].filter(Boolean);
  const state = {pending: "not shown yet", passed: result.outcome || "passed", failed: result.failure, overdue: "the try is overdue"};
  return [broken ? "trouble" : "", result.promise.replace(/^./, (letter) => letter.toUpperCase()) + " (" + where.join(", ") + "): " + state[result.state] + "."];
}

function showTries(tries) {
  at("promises").hidden = tries.length === 0;
  fill(at("tries"), tries.map(tryOf), ([className, text]) => make("li", className, text));
}

// ---- backups ----

function showBackups(backup) {
  at("backups").hidden = !backup;
  at("backup-alarm").hidden = !backup || backup.faults.length === 0;
  if (!backup)
    return;
  put(at("backup-ages"), backup.summary.replace(/^./, (letter) => letter.toUpperCase()) + ".");
  put(at("repository"), backup.repository ? "Stored in " + backup.repository : "");
  const faults = backup.faults.map((fault) => ["trouble", (fault.node ? fault.node + ": " : "") + fault.problem]);
  const tasks = backup.running.map((task) => ["", task.node + ": " + task.summary]);
  const limits = backup.verified && backup.verified.why_only_read ? [["", "Not restored: " + backup.verified.why_only_read]] : [];
  fill(at("backup-notes"), [...faults, ...limits, ...tasks], ([className, text]) => make("li", className, text));
}

// ---- jobs ----

function scheduleOf(schedule) {
  const next = schedule.paused ? "Paused. " : schedule.next ? "Next run: " + when(Date.parse(schedule.next)) + ". " : "";
  return {
    name: schedule.name, failing: schedule.failing,
    order: ": " + (schedule.verb || "a worker's job") + " at ", cron: schedule.cron, zone: schedule.zone ? " (" + schedule.zone + ")" : "",
    times: next + "Last success: " + (schedule.last_success ? when(Date.parse(schedule.last_success)) : "none yet") + ".",
  };
}

function buildSchedule(schedule) {
  const head = make("p", "", make("b", "", schedule.name), schedule.order, make("code", "", schedule.cron), schedule.zone);
  return make("li", "", head, make("p", "soft", schedule.failing ? make("span", "warning", "Failing. ") : null, schedule.times));
}

function showJobs(jobs) {
  at("jobs").hidden = !jobs;
  at("jobs-alarm").hidden = !jobs || jobs.faults.length === 0;
  if (!jobs)
    return;
  put(at("queue"), jobs.summary.replace(/^./, (letter) => letter.toUpperCase()) + ".");
  fill(at("jobs-notes"), jobs.faults.map((fault) => fault.problem), (text) => make("li", "trouble", text));
  fill(at("schedules"), jobs.schedules.map(scheduleOf), buildSchedule);
}

// ---- findings ----

async function copy(button, text) {
  const field = make("textarea");
  try {
    await navigator.clipboard.writeText(text); // browsers have it for HTTPS alone
  } catch (refused) {
    field.value = text;
    button.after(field);
    field.select();
    document.execCommand("copy");
    field.remove();
    button.focus();
  }
  button.textContent = "Copied";
  setTimeout(() => { button.textContent = "Copy"; }, 2000);
}

// A statement, a program or a line for a file. Other remedies are sentences, with nothing to paste.
const PASTED = /^([A-Z]{2,}\b|[[\\\/]|in [^:]+: |(mhactl|systemctl|journalctl|timedatectl|kubectl|ssh|scp|ss|ip|apt|dnf|dpkg-\w+|chown|chmod|mkdir|echo|sha256sum|pg_\w+) )/;

// What is to be pasted ends at three spaces; behind them stands what else there is to do.
function buildRemedy(finding) {
  const split = finding.remedy.indexOf("   ");
  const command = split < 0 ? finding.remedy : finding.remedy.slice(0, split);
  const note = split < 0 ? "" : finding.remedy.slice(split).trim().replace(/^\((.*)\)$/, "$1");
  const button = make("button", "", "Copy");
  button.type = "button";
  button.setAttribute("aria-label", "Copy the remedy for " + finding.subject);
  button.addEventListener("click", () => copy(button, command));
  const shown = PASTED.test(command) ? make("div", "command", make("pre", "", command), button) : make("p", "", command);
  return [command && shown, note && make("p", "soft", note)];
}

function buildFinding(finding) {
  const kind = finding.fatal ? make("span", "fatal", "Fatal") : make("span", "warning", "Warning");
  const where = finding.node ? " on " + finding.node : "";
  return make("li", "", make("p", "", kind, where + ": " + finding.subject + ": " + finding.problem), ...buildRemedy(finding));
}

function showFindings(status) {
  const check = status.page.check, findings = findingsOf(status);
  const fatal = findings.filter((finding) => finding.fatal);
  let text = status.redundant ? "Nothing stands in the way of the next failover." : "None.";
  if (!check)
    text = "Not known yet: the members are being checked.";
  else if (check.error)
    text = "Not known: " + check.error + ".";
  else if (fatal.length)
    text = "Correct the fatal findings: each can cost rows or a service.";
  else if (findings.length)
    text = "None of these findings is fatal.";
  if (check && !check.error) // what has just been corrected stays until the members are asked again
    text += " Checked at " + when(status.page.now_ms - check.ms_ago, true) + ".";
  put(at("checked"), text);
  // On a phone the findings are some screens further down.
  at("alarm").hidden = fatal.length === 0;
  put(at("alarm"), (fatal.length === 1 ? "One finding below is" : fatal.length + " findings below are") + " fatal, and can cost rows or a service.");
  fill(at("findings"), [...fatal, ...findings.filter((finding) => !finding.fatal)], buildFinding);
}

// ---- changes ----

function buildBar(phases, longest) {
  const taken = PHASES.filter(([key]) => phases[key] >= 500);
  if (taken.length === 0)
    return [];
  const bar = make("div", "bar"), words = make("p", "phases");
  for (const [key, label] of taken) {
    const part = make("i", key);
    part.style.width = 100 * phases[key] / longest + "%";
    bar.append(part);
    words.append(make("span", "", make("i", key), label + " " + duration(phases[key] / 1000)));
  }
  bar.setAttribute("aria-hidden", "true");
  return [bar, words];
}

function buildChange({change, longest}) {
  const moved = change.from && change.from !== change.to ? change.from + " → " + change.to : change.to;
  const time = make("time", "soft", change.at ? when(Date.parse(change.at), true) : "");
  const outage = change.outage_us ? " Writes were unavailable for " + duration(change.outage_us / 1000) + "." : "";
  const by = !change.by ? "" : change.by === "automatic" ? "Started automatically." : "Started by " + change.by + ".";
  const reason = (change.reason || "").replace(/^first start: (.)/, (all, letter) => letter.toUpperCase());
  if (change.at)
    time.dateTime = change.at;
  return make("li", "", make("p", "head", make("span", "", make("b", "", KINDS[change.kind] || change.kind), ": " + moved), time),
    ...(change.phases_us ? buildBar(change.phases_us, longest) : []),
    make("p", "", reason.replace(/([^.])$/, "$1.") + outage), make("p", "soft", by));
}

function showChanges(status) {
  const changes = status.history.slice(-CHANGES_SHOWN).reverse();
  const longest = Math.max(1, ...changes.map((change) => change.phases_us ? change.phases_us.total : 0));
  at("no-changes").hidden = changes.length > 0;
  fill(at("changes"), changes.map((change) => ({change, longest})), buildChange);
}

// ---- events ----

function show(status) {
  last = status;
  heardAt = performance.now();
  at("now").hidden = false;
  at("all").hidden = !status.cluster;
  showNow();
  if (!status.cluster)
    return;
  put(at("cluster"), status.cluster);
  put(at("asked"), "as " + status.self + " sees it");
  showPause(status);
  put(at("next-title"), status.sites ? "If one more member or a site fails" : "If one more member fails");
  fill(at("next"), status.if_one_fails.length ? status.if_one_fails : ["Not known while clients cannot write."], (text) => make("li", "", text));
  showMembers(status);
  showFarSites(status);
  showTries(status.tries);
  showBackups(status.backup);
  showJobs(status.jobs);
  showFindings(status);
  showChanges(status);
}

// The browser comes back by itself after an end, but not after a refusal.
function listen() {
  const source = new EventSource(location.pathname.replace(/\/(ui\/*)?$/, "/") + "events");
  source.addEventListener("message", (event) => show(JSON.parse(event.data)));
  source.addEventListener("error", () => {
    if (source.readyState === EventSource.CLOSED)
      setTimeout(listen, 2000);
  });
}

setInterval(() => {
  if (last)
    showNow();
  else if (performance.now() - heardAt > SILENCE_MS)
    put(at("word"), "no response yet");
}, 200);
listen();
