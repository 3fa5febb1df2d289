"""Draws charts with matplotlib. The same results always give an identical file."""

from harness.paths import HarnessError

# Distinguishable with any kind of color blindness.
COLORS = ["#0072b2", "#d55e00"]


def pyplot():
    """Imports matplotlib only when it is needed, so that most subcommands need only the standard library."""
    try:
        from matplotlib import pyplot
    except ImportError as error:
        raise HarnessError("this subcommand needs the Python package matplotlib") from error

    pyplot.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "ottla", "font.size": 9})
    return pyplot


def save(figure, path):
    figure.savefig(path, metadata={"Date": None})


def draw_ratios(labels, series, title, path):
    """Draws a bar from 1 to each ratio, on a logarithmic axis. `series` has a ratio or None per label, by its name."""
    figure, axes = pyplot().subplots(figsize=(8, 0.8 + 0.36 * len(labels)), layout="constrained")
    height = 0.8 / len(series)
    for index, (name, ratios) in enumerate(series.items()):
        known = {row + (index + 0.5) * height - 0.4: ratio for row, ratio in enumerate(ratios) if ratio}
        widths = [ratio - 1 for ratio in known.values()]
        bars = axes.barh(list(known), widths, height, left=1, label=name, color=COLORS[index])
        axes.bar_label(bars, [f"{ratio:.2f}" for ratio in known.values()], padding=3, fontsize=8)

    axes.set_yticks(range(len(labels)), labels)
    axes.invert_yaxis()
    axes.set_xscale("log", base=2)
    low, high = axes.get_xlim()
    axes.set_xlim(low / 1.3, high * 1.3)
    axes.xaxis.set_major_formatter("{x:g}")
    axes.axvline(1, color="black", linewidth=0.8)
    axes.grid(axis="x", alpha=0.3)
    axes.set_axisbelow(True)
    axes.set_title(title)
    figure.legend(loc="outside lower right", ncols=len(series), frameon=False)
    save(figure, path)
