// Displays the frames that the console drew. Each frame names the frames that the keys lead to.
// Recorded text is hostile, so it is only ever assigned to textContent or to a label.

const byId = (id) => document.getElementById(id);

async function readRecording() {
  const bytes = Uint8Array.from(atob(byId("frames").textContent), (character) => character.charCodeAt(0));
  return new Response(new Response(bytes).body.pipeThrough(new DecompressionStream("deflate"))).json();
}

const { frames, opening, rows, details } = await readRecording();
const framesByHash = new Map(frames.map((frame) => [`#${frame.id}`, frame]));
const lastStep = frames.findLastIndex((frame, index) => frame.step === index);

const buttons = [...byId("buttons").children];
const playButton = buttons.find((button) => button.dataset.move === "play");
const entries = [...byId("timeline").querySelectorAll("a")];
const narrow = matchMedia("(max-width: 759px)");

let current = frames[opening];
let playTimer = null;

function rowElement(index) {
  const row = document.createElement("div");
  row.className = "row";

  for (const [style, columns, text] of rows[index]) {
    const run = row.appendChild(document.createElement("span"));
    run.className = `s${style}`;
    run.style.width = `${columns}ch`;
    run.textContent = text;
  }
  return row;
}

function cellElement([x, y, width, index]) {
  const cell = document.createElement("button");
  cell.setAttribute("aria-label", details[index].title);
  Object.assign(cell.style, { left: `${x}ch`, top: `calc(${y} * var(--line))`, width: `${width}ch` });
  cell.addEventListener("click", () => openDetails(cell, details[index]));
  return cell;
}

function cellAt({ clientX, clientY }) {
  return [...byId("cells").children].find((cell) => {
    const { left, right, top, bottom } = cell.getBoundingClientRect();
    return left <= clientX && clientX < right && top <= clientY && clientY < bottom;
  });
}

function markCell(className, marked) {
  for (const cell of byId("cells").children) cell.classList.toggle(className, cell === marked);
}

function openDetails(cell, page) {
  pause();
  markCell("selected", cell);

  byId("details-title").textContent = page.title;
  byId("details-text").replaceChildren(...page.rows.map(rowElement));
  byId("details").hidden = false;
  byId("details-text").scrollTop = 0;
}

function closeDetails() {
  markCell("selected", null);
  byId("details").hidden = true;
}

function drawScreen() {
  const screen = current.screens[narrow.matches ? 1 : 0];
  byId("console").classList.toggle("narrow", narrow.matches);
  byId("console").style.setProperty("--columns", screen.columns);
  byId("console").style.setProperty("--rows", screen.rows.length);

  byId("screen").replaceChildren(...screen.rows.map(rowElement));
  byId("cells").replaceChildren(...screen.cells.map(cellElement));
  byId("status").textContent = screen.cells.length > 0 ? "Click a cell of the matrix for details." : "";
  closeDetails();
}

function drawTimeline() {
  const exact = entries.findLast((entry) => framesByHash.get(entry.hash) === current);
  const reached = exact ?? entries.findLast((entry) => framesByHash.get(entry.hash).step <= current.step);
  for (const entry of entries) entry.setAttribute("aria-current", entry === reached);

  // scrollIntoView would also move the console off a small screen.
  const list = byId("timeline");
  const top = reached?.offsetTop ?? 0;
  const bottom = top + (reached?.offsetHeight ?? 0);
  list.scrollTop = Math.min(top, Math.max(list.scrollTop, bottom - list.clientHeight));
}

function show(frame) {
  current = frame;
  drawScreen();
  drawTimeline();

  for (const button of buttons) button.disabled = !(button.dataset.move in frame.moves);
  byId("slider").value = frame.step;
  byId("link").href = byId("link").textContent = `#${frame.id}`;
}

function goTo(frame) {
  show(frame);
  try {
    history.replaceState(null, "", `#${frame.id}`);
  } catch {
    // Safari limits the rate of these calls, and viewers of attachments forbid them. The page has the link too.
  }
}

function play() {
  goTo(frames[current.moves.play]);
  if (!("play" in current.moves)) return pause();

  playTimer = setTimeout(play, current.millis);
  playButton.setAttribute("aria-pressed", true);
  playButton.firstChild.textContent = "Pause ";
}

function pause() {
  clearTimeout(playTimer);
  playTimer = null;
  playButton.setAttribute("aria-pressed", false);
  playButton.firstChild.textContent = "Run ";
}

function move(name) {
  const wasPlaying = playTimer !== null;
  pause();

  if (name !== "play") goTo(frames[current.moves[name]]);
  else if (!wasPlaying) play();
}

function followHash() {
  const frame = framesByHash.get(location.hash);
  pause();
  show(frame ?? frames[opening]);
  if (location.hash && !frame) byId("status").textContent = "The link names no position of this page.";
}

function onKey(event) {
  if (event.ctrlKey || event.metaKey || event.altKey) return;

  const key = { " ": "space", Backspace: "backspace" }[event.key] ?? event.key;
  const arrow = event.target === byId("slider") ? null : { ArrowLeft: "backPhase", ArrowRight: "phase" }[key];
  const button = buttons.find((it) => it.querySelector("kbd")?.textContent === key || it.dataset.move === arrow);

  if (button) {
    event.preventDefault();
    button.click();
  } else if (key === "Escape") {
    closeDetails();
  } else if (key.length === 1) {
    byId("status").textContent = "This page has only the keys on its buttons. The others require schedscope.";
  }
}

for (const button of buttons) button.addEventListener("click", () => move(button.dataset.move));

for (const entry of entries) {
  entry.addEventListener("click", () => scrollTo(0, 0));

  const tick = byId("ticks").appendChild(document.createElement("i"));
  tick.className = entry.parentElement.className;
  tick.style.left = `${(100 * framesByHash.get(entry.hash).step) / Math.max(lastStep, 1)}%`;
}

byId("slider").max = lastStep;
byId("slider").addEventListener("input", (event) => {
  pause();
  goTo(frames[event.target.valueAsNumber]);
});

byId("screen").addEventListener("click", (event) => {
  if (!getSelection().isCollapsed) return;
  closeDetails();
  cellAt(event)?.click();
});
byId("screen").addEventListener("mousemove", (event) => {
  const cell = cellAt(event);
  markCell("hovered", cell);
  byId("screen").style.cursor = cell ? "pointer" : "";
});

byId("close").addEventListener("click", closeDetails);
narrow.addEventListener("change", drawScreen);
addEventListener("keydown", onKey);
addEventListener("hashchange", followHash);
followHash();
