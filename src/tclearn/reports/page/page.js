"use strict";
// What every page does: hints on charts, a choice between charts, tables that can be filtered.
const tclearn = {
  // Reads the data that the page contains.
  data(id) {
    const element = document.getElementById(id);
    return element === null ? null : JSON.parse(element.textContent);
  },

  // Makes an element; texts are texts, never markup.
  make(name, attributes = {}, ...parts) {
    const element = document.createElement(name);
    for (const [key, value] of Object.entries(attributes)) {
      if (value === true) element.setAttribute(key, "");
      else if (value !== false && value !== null) element.setAttribute(key, value);
    }
    element.append(...parts);
    return element;
  },

  colour: (role) => getComputedStyle(document.documentElement).getPropertyValue(`--${role}`),
};

// The description of a mark, beside the pointer.
{
  const hint = tclearn.make("div", { class: "hint", hidden: true, "aria-hidden": "true" });
  document.body.append(hint);
  addEventListener("pointerover", (event) => {
    const mark = event.target instanceof Element
      ? event.target.closest(".chart path[role=graphics-symbol][aria-label]") : null;
    hint.hidden = mark === null || mark.getAttribute("aria-label") === "";
    if (hint.hidden) return;
    hint.textContent = mark.getAttribute("aria-label");
    const room = { x: innerWidth - hint.offsetWidth - 8, y: innerHeight - hint.offsetHeight - 8 };
    hint.style.left = `${Math.max(8, Math.min(event.clientX + 14, room.x))}px`;
    hint.style.top = `${Math.max(8, Math.min(event.clientY + 14, room.y))}px`;
  });
  addEventListener("scroll", () => { hint.hidden = true; }, { passive: true });
}

for (const group of document.querySelectorAll(".chooser")) {
  const choose = () => {
    const wanted = JSON.stringify([...group.querySelectorAll("select")].map((each) => each.value));
    for (const each of group.querySelectorAll("[data-choice]")) each.hidden = each.dataset.choice !== wanted;
  };
  group.addEventListener("change", choose);
  choose();
}

for (const field of document.querySelectorAll("input[data-filters]")) {
  const rows = [...document.getElementById(field.dataset.filters).tBodies[0].rows];
  field.addEventListener("input", () => {
    const words = field.value.toLowerCase().split(/\s+/);
    for (const row of rows) {
      const text = row.textContent.toLowerCase();
      row.hidden = !words.every((word) => text.includes(word));
    }
  });
}

// A folded section opens when a link leads to it, and on paper.
{
  const unfold = (parent) => {
    for (const each of parent?.querySelectorAll("section > details") ?? []) each.open = true;
  };
  const follow = (hash) => unfold(document.getElementById(hash.slice(1))?.closest("section"));
  for (const link of document.querySelectorAll('a[href^="#"]')) {
    link.addEventListener("click", () => follow(link.getAttribute("href")));
  }
  addEventListener("hashchange", () => follow(location.hash));
  addEventListener("beforeprint", () => unfold(document));
  follow(location.hash);
}
