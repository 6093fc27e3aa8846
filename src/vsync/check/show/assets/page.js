// The page of one run (page.py): shows the viewer for the chosen group, and the lines of each step.

let viewer, sheetShown;

function showSources({ sources, caption }) {
  byId("whole")?.replaceChildren(caption);
  const lines = sources.flatMap(([line, text]) => [element("dt", {}, `line ${line}`), element("dd", {}, text)]);
  byId("sources")?.replaceChildren(...(lines.length ? lines : [element("dt", {}, "No multicast, delivery or view change.")]));
}

function openSheet(number) {
  sheetShown = number;
  const data = document.querySelectorAll("script.playback")[number], playback = JSON.parse(data.textContent);
  viewer = new Viewer(playback, { onshow: showSources });
  byId("run").replaceChildren(viewer.element);
  byId("note").innerHTML = data.dataset.note;  // page.py has escaped it
  viewer.fit();
  viewer.show(playback.opens_at);
}

for (const link of document.querySelectorAll("a[data-line]")) {
  link.onclick = click => {
    click.preventDefault();
    if (byId("group")?.selectedIndex) openSheet(byId("group").selectedIndex = 0);  // the explanation is about the first
    viewer.go(viewer.playback.marked[link.dataset.line] ?? viewer.at);
  };
}
for (const link of document.querySelectorAll("a[data-step-index]")) {
  link.onclick = click => {
    click.preventDefault();
    viewer.go(Number(link.dataset.stepIndex));
  };
}
const openChosen = () => byId("group") && byId("group").selectedIndex !== sheetShown && openSheet(byId("group").selectedIndex);
byId("group")?.addEventListener("change", openChosen);
// When the reader comes Back, the browser restores the choice after this script has run, and sends no event for that.
addEventListener("pageshow", () => setTimeout(openChosen));
// The text beside the run needs most keys for scrolling.
addEventListener("keydown", event => event.target.closest(event.key.startsWith("Arrow") ? "select" : "select, aside") || viewer.pressed(event));

const setDark = isOn => (byId("dark").ariaPressed = document.documentElement.classList.toggle("dark", isOn));
byId("dark").onclick = () => setDark();
setDark(matchMedia("(prefers-color-scheme: dark)").matches);
openSheet(0);
