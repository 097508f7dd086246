"use strict";
(function () {
  const form = document.getElementById("filter");
  if (!form) { return; }
  const rows = Array.from(document.querySelectorAll("tr[data-level]"));
  const shown = document.getElementById("shown");
  function apply() {
    const text = form.elements.text.value.trim().toLowerCase();
    const level = form.elements.level.value;
    const type = form.elements.type.value;
    let count = 0;
    for (const row of rows) {
      const matches = (!level || row.dataset.level === level) && (!type || row.dataset.type === type)
        && (!text || row.textContent.toLowerCase().includes(text));
      row.hidden = !matches;
      count += matches ? 1 : 0;
    }
    shown.textContent = count + " of " + rows.length + " shown";
  }
  function reveal() {
    const target = location.hash ? document.getElementById(location.hash.slice(1)) : null;
    if (target && target.hidden) { form.reset(); apply(); }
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
