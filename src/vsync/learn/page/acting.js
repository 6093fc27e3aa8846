// Lets the student make moves on the stage itself: with the buttons on a process, and by choosing a packet.
"use strict";

const PULL_PIXELS = 25, HANDLE_LETTERS = 27;

// The words for a move in the menu of a process, and the process. Null for a move of the whole network.
function choiceOf(move) {
  const forms = [
    [/^(\S+) (multi|ab|gb)casts (\S+)$/, "$2cast $3"], [/^(\S+) suspects (\S+)$/, "suspect $2"], [/^(\S+) trusts (\S+)$/, "trust $2"],
    [/^crash (\S+)$/, "crash"], [/^restart (\S+)$/, "restart"], [/^kill (\S+)$/, "kill only the process"], [/^leave (\S+)$/, "leave"],
    [/^join (\S+)$/, "add a member here"], [/^hold (\S+)>(\S+)$/, "hold the link to $2"], [/^release (\S+)>(\S+)$/, "release the link to $2"],
  ];
  const place = forms.findIndex(([form]) => form.test(move)), [form, words] = forms[place] ?? [];
  // Sending comes first, then crashing, so that these two get buttons of their own.
  const rank = move.includes(" multicasts ") ? 0 : /^(crash|restart) /.test(move) ? 1 : 2 + place;
  return form ? { move, process: move.match(form)[1], text: move.replace(form, words), rank } : null;
}

class Acting {
  // `offers` are the moves that the student may make, and `make` makes one.
  constructor(stage, frame, offers, make) {
    Object.assign(this, { stage, frame, offers, make });
    const choices = offers.map(choiceOf).filter(Boolean).sort((one, other) => one.rank - other.rank);
    const cards = [...stage.querySelectorAll(".process")], names = cards.map(card => card.dataset.process);
    // A site that has started again has no card until it has done something. Its moves go to its earlier incarnation.
    const cardOf = ({ process }) => (names.includes(process) ? process : process.replace(/'$/, ""));
    for (const card of cards) this.addHandles(card, choices.filter(each => cardOf(each) === card.dataset.process));
    for (const packet of stage.querySelectorAll(".packet:not(.lost, .leaving)")) this.makeMovable(packet);
  }

  button({ move, text }, more) {
    return button(text, () => { closeMenu(); this.make(move); }, { name: move, value: move, ...more });
  }

  // The first moves of a process get buttons on the lower edge of its card, as far as there is room. The others are in a menu.
  addHandles(card, choices) {
    const name = card.dataset.process, { width, height } = card.querySelector(".card").getBBox(), direct = [], rest = [...choices];
    const fits = choice => [...direct, choice].map(each => `${each.text}   `).join("").length <= HANDLE_LETTERS + (rest.length === 1) * 6;
    const isPhone = matchMedia("(max-width: 850px), (max-height: 480px)").matches;  // a finger needs larger buttons, and so fewer
    while (rest.length && direct.length < (isPhone ? 1 : 2) && fits(rest[0]) && (rest[0].rank < 2 || choices.length <= 2)) direct.push(rest.shift());
    const opener = rest.length && button(direct.length ? "more" : "act", () => this.openMenu(opener, `Process ${name}`, rest),
      { name: `process ${name}`, ariaLabel: `More moves of ${name}`, ariaHasPopup: "true" });
    if (opener) opener.dataset.moves = JSON.stringify(rest.map(each => each.move));
    const holder = shape("foreignObject", { y: height - 5, width, height: isPhone ? 34 : 26, transform: card.getAttribute("transform") });
    holder.append(element("div.handles", {}, direct.map(each => this.button(each, { ariaLabel: `${name}: ${each.text}` })), opener));
    if (choices.length) this.stage.append(holder);  // above the packets
  }

  // A click on a packet offers its moves, or makes the only one. A pull towards the receiver lets it arrive, and one back holds its link.
  makeMovable(drawn) {
    const queue = this.frame.packets.filter(each => `${each.from}>${each.to}` === drawn.dataset.link), packet = queue[drawn.dataset.place];
    if (!packet) return;  // a write on its way to the disk is only drawn
    const { link } = packet, onLink = this.frame.packets.filter(each => each.link === link), [first, last] = [onLink[0], onLink.at(-1)];
    const arrival = this.offers.includes(packet.move) ? packet : first;
    const holding = `${packet.is_held ? "release" : "hold"} ${link}`;
    const choices = [
      { move: arrival.move, text: arrival === packet ? "Let it arrive" : `Let ${first.text} arrive, which is ahead of it` },
      { move: holding, text: packet.is_held ? "Release its link" : "Hold its link" },
      { move: `lose ${link}`, text: packet === last ? "Drop it" : `Drop ${last.text}, the last on this link` },
    ].filter(each => this.offers.includes(each.move));
    const choose = () => (choices.length === 1 && arrival === packet ? this.make(packet.move) : this.openMenu(drawn, packetText(packet), choices));
    drawn.classList.add("movable");
    drawn.dataset.moves = JSON.stringify(choices.map(each => each.move));
    for (const [name, value] of Object.entries({ tabindex: 0, role: "button", "aria-label": packetText(packet) })) drawn.setAttribute(name, value);
    drawn.onkeydown = event => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      choose();
    };
    whenPulled(drawn, pull => {
      if (Math.abs(pull) < PULL_PIXELS) choose();
      else if (pull < 0 && this.offers.includes(holding)) this.make(holding);
      else if (pull > 0 && arrival === packet) this.make(packet.move);
      else if (pull > 0) notice("This link keeps its order: the packets before this one have to arrive first.");
    });
  }

  openMenu(opener, title, choices) {
    closeMenu();
    const menu = element("div.menu", { role: "group", ariaLabel: title }, paragraph(title), choices.map(each => this.button(each)));
    // The focus goes back before the choice closes the menu, so that it can stay there after the move.
    menu.addEventListener("click", event => event.target.matches("button") && usesKeys && opener.focus(), { capture: true });
    menu.onkeydown = event => {
      const next = { ArrowDown: event.target.nextElementSibling, ArrowUp: event.target.previousElementSibling }[event.key];
      if (event.key.startsWith("Arrow")) event.preventDefault();
      event.stopPropagation();
      next?.focus();
      if (event.key !== "Escape") return;
      closeMenu();
      opener.focus();
    };
    document.body.append(menu);
    const box = opener.getBoundingClientRect(), within = (wanted, size, room) => `${Math.max(4, Math.min(wanted, room - size - 4))}px`;
    menu.style.left = within(box.left, menu.offsetWidth, innerWidth);
    menu.style.top = within(box.bottom + 4, menu.offsetHeight, innerHeight);
    menu.querySelector("button").focus();
  }
}

const closeMenu = () => document.querySelector(".menu")?.remove();
addEventListener("pointerdown", event => event.target.closest(".menu") || closeMenu());

// Lets a packet follow the pointer. When it is let go, `done` gets how far it has come towards its receiver.
function whenPulled(drawn, done) {
  const [x1, y1, , , x2, y2] = drawn.dataset.way.split(" ").map(Number), length = Math.hypot(x2 - x1, y2 - y1);
  let pull = 0;
  const drop = () => { drawn.onpointermove = null; drawn.style.translate = ""; };
  drawn.onpointerup = drawn.onpointercancel = drop;
  drawn.onpointerdown = down => {
    if (down.button) return;
    pull = 0;
    drawn.setPointerCapture(down.pointerId);
    drawn.onpointermove = now => {
      const [dx, dy] = [now.x - down.x, now.y - down.y], scale = drawn.ownerSVGElement.getScreenCTM().a;
      pull = (dx * (x2 - x1) + dy * (y2 - y1)) / length;
      drawn.style.translate = `${dx / scale}px ${dy / scale}px`;
    };
  };
  drawn.onclick = () => { done(pull); pull = 0; };
}
