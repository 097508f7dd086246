"use strict";
(function () {
  const form = document.getElementById("filter");
  if (!form) { return; }
  const rows = Array.from(document.querySelectorAll("[data-level]"));
  const groups = Array.from(document.querySelectorAll(".group"));
  const shown = document.getElementById("shown");
  function apply() {
    const text = form.elements.text.value.trim().toLowerCase();
    const level = form.elements.level.value;
    const category = form.elements.category.value;
    const isFiltered = Boolean(text || level || category);
    let count = 0;
    for (const row of rows) {
      const matches = (!level || row.dataset.level === level) && (!category || row.dataset.category === category)
        && (!text || row.textContent.toLowerCase().includes(text));
      row.hidden = !matches;
      count += matches ? 1 : 0;
    }
    for (const group of groups) {
      group.hidden = !group.querySelector("[data-level]:not([hidden])");
      if (isFiltered && count <= 100 && group.matches("details")) { group.open = true; }
    }
    shown.textContent = isFiltered ? count + " of " + rows.length + " rows match" : "";
  }
  function reveal() {
    const target = location.hash ? document.getElementById(location.hash.slice(1)) : null;
    if (target && target.hidden) { form.reset(); apply(); }
    if (target && target.matches("details")) { target.open = true; }
    if (target) { target.scrollIntoView(); }
  }
  form.hidden = false;
  form.addEventListener("input", apply);
  form.addEventListener("submit", function (event) { event.preventDefault(); });
  window.addEventListener("hashchange", reveal);
  window.addEventListener("beforeprint", function () {
    for (const section of document.querySelectorAll("details")) { section.open = true; }
  });
  apply();
  reveal();
}());
