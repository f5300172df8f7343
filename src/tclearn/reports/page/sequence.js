"use strict";
// Shows one sequence diagram at a time, and steps through it. Position 0 is the overview.
{
  const { make } = tclearn;
  const HINT = "Step through the diagram with the buttons or the keys ← and →, or select a box.";

  // The last step of a lane says what it is doing, until it has decided.
  const showStates = (figure, steps) => {
    figure.querySelectorAll(".lane-names span").forEach((field, lane) => {
      const own = steps.filter((each) => each.dataset.lane === String(lane));
      const last = own.find((each) => each.dataset.step === "decide") ?? own.at(-1);
      field.textContent = last?.querySelector("text").textContent ?? "";
    });
  };

  const narrate = (step, position, count) => {
    if (step === undefined) return [make("p", { class: "quiet" }, HINT)];
    const [action, ...received] = step.querySelector("title").textContent.split("\n");
    const time = step.dataset.time === undefined ? "" : `, at ${step.dataset.time}`;
    const place = make("span", { class: "quiet" }, `Step ${position} of ${count}${time}: `);
    return [
      make("p", {}, place, make("strong", {}, action)),
      make("ul", {}, ...received.map((each) => make("li", {}, `after receiving ${each}`))),
    ];
  };

  // Scrolls the diagram. The page moves only if it must, so that the buttons stay under the pointer.
  const reveal = (figure, step) => {
    const frame = figure.querySelector(".lanes-scroll");
    const [outer, inner] = [frame, step].map((each) => each.getBoundingClientRect());
    const top = outer.top + frame.querySelector(".lane-names").offsetHeight;
    if (inner.top < top || inner.bottom > outer.bottom - 20) {
      frame.scrollTop += inner.top - (top + 2 * outer.bottom) / 3;
    }
    if (inner.left < outer.left || inner.right > outer.right) {
      frame.scrollLeft += (inner.left + inner.right - outer.left - outer.right) / 2;
    }
    const hidden = step.getBoundingClientRect().bottom > innerHeight;
    const controls = figure.querySelector(".controls");
    if (hidden || controls.getBoundingClientRect().top < 0) controls.scrollIntoView({ behavior: "instant" });
  };

  const enliven = (figure) => {
    const steps = [...figure.querySelectorAll("[data-step]")];
    const slider = figure.querySelector("input");

    const go = (wanted) => {
      const position = Math.max(0, Math.min(wanted, steps.length));
      const last = position === 0 ? steps.length : position;
      const step = steps[position - 1];
      slider.value = position;
      figure.classList.toggle("stepping", position > 0);
      steps.forEach((each, index) => {
        each.classList.toggle("later", index >= last);
        each.classList.toggle("current", each === step);
      });
      for (const arrow of figure.querySelectorAll("[data-link]")) {
        const [sent, received] = arrow.dataset.link.split(" ").map(Number);
        arrow.classList.toggle("later", sent > last);
        arrow.classList.toggle("current", received === position);
      }
      showStates(figure, steps.slice(0, last));
      figure.querySelector(".narration").replaceChildren(...narrate(step, position, steps.length));
      if (step !== undefined) reveal(figure, step);
    };

    slider.addEventListener("input", () => go(slider.valueAsNumber));
    figure.addEventListener("click", ({ target }) => {
      const step = target.closest("[data-step]");
      if (step !== null) go(steps.indexOf(step) + 1);
      else if (target.dataset.by) go(slider.valueAsNumber + Number(target.dataset.by));
      else if (target.dataset.to) go(Number(target.dataset.to));
    });
    figure.addEventListener("keydown", (event) => {
      const here = slider.valueAsNumber;
      const targets = { ArrowLeft: here - 1, ArrowRight: here + 1, Home: 1, End: steps.length, Escape: 0 };
      if (!(event.key in targets) || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      go(targets[event.key]);
    });
    go(0);
  };

  for (const group of document.querySelectorAll(".sequences")) {
    const figures = [...group.querySelectorAll(".sequence")];
    const choice = group.querySelector("select");
    const show = () => {
      for (const each of figures) each.hidden = each.id !== choice.value;
    };
    const followAddress = () => {
      const figure = figures.find((each) => location.hash === `#${each.id}`);
      if (figure === undefined) return;
      choice.value = figure.id;
      show();
      figure.querySelector(".lanes-scroll").focus({ preventScroll: true });
      figure.scrollIntoView({ behavior: "instant" });
    };
    figures.forEach(enliven);
    choice.addEventListener("change", () => {
      show();
      history.replaceState(null, "", `#${choice.value}`);
    });
    addEventListener("hashchange", followAddress);
    show();
    followAddress();
  }
}
