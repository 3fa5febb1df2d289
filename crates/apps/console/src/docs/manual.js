// The content security policy forbids submitting a form, so the search navigates instead.
addEventListener("submit", (event) => {
  event.preventDefault();
  location.assign(`${event.target.action}?${new URLSearchParams(new FormData(event.target))}`);
});

// The theme that the reader has chosen in the console. If the browser blocks storage, the system's theme applies.
document.documentElement.dataset.theme = localStorage.getItem("ottla.theme") ?? "";
