// The script of a page of charts: each can be saved as a file of its own, with the page's colours.
document.documentElement.classList.add("live");
for (const chart of document.querySelectorAll(".chart")) {
  chart.querySelector(".save").addEventListener("click", () => {
    const drawing = chart.querySelector("svg"), { width, height } = drawing.getBoundingClientRect();
    const content = `<style>${document.querySelector("style").textContent}</style>${new XMLSerializer().serializeToString(drawing)}`;
    const file = `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}">${content}</svg>`;
    const href = URL.createObjectURL(new Blob([file], { type: "image/svg+xml" }));
    const download = `${chart.querySelector("h2").textContent.replace(/[^\w-]+/g, "-").toLowerCase()}.svg`;
    Object.assign(document.createElement("a"), { href, download }).click();
    URL.revokeObjectURL(href);
  });
}
// A long table scrolls, and should begin with its chosen row in view.
const chosen = document.querySelector(".chosen"), table = chosen?.closest(".tall");
if (chosen) table.scrollTop = chosen.offsetTop - table.clientHeight / 2;
document.documentElement.dataset.painted = Math.round(performance.now());
