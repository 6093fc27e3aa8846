"""The colours and fonts of all pictures.

A message has one of six colours, which follow the hues of Okabe and Ito and are dark enough for text. Colour is never
the only clue: a message has its name or its arrow, and its states differ in shape. The rules use no CSS variables,
because many programs that show SVG files do not know them.
"""

from string import Template
from typing import Final

LIGHT: Final = {
    "paper": "#ffffff", "floor": "#f3f5f8", "ink": "#1c2430", "muted": "#566173", "line": "#8490a2", "edge": "#cfd6e0",
    "band": "#e9edf3", "bad": "#c0261b", "busy": "#fff4d1", "busy_edge": "#b88500",
    "strong": "#0b66b5 #b94a00 #00785a #a53a86 #5b4bc4 #7a6400",
    "tint": "#dcecfb #fde6d5 #d6f2e8 #f9e0f1 #e6e3fb #f4efc6",
}  # fmt: skip
DARK: Final = {
    "paper": "#1b2029", "floor": "#12161d", "ink": "#e8ecf2", "muted": "#a6b0bf", "line": "#7c8899", "edge": "#3a4454",
    "band": "#28303d", "bad": "#ff8a7d", "busy": "#3d3414", "busy_edge": "#e0b43c",
    "strong": "#6db8f7 #ffa566 #4fd3a8 #f092d2 #b0a6ff #dcc84e",
    "tint": "#16344f #4a2b14 #123f33 #472340 #2e2a58 #3d3812",
}  # fmt: skip
_RULES: Final = Template("""
& { font-family: Helvetica, Arial, "Liberation Sans", "DejaVu Sans Condensed", sans-serif; }
& text { fill: $ink; font-size: 16px; }
& .small { font-size: 15px; } & .large { font-size: 18px; } & .huge { font-size: 24px; }
& .bold { font-weight: 700; } & .middle { text-anchor: middle; } & .end { text-anchor: end; }
& .muted { fill: $muted; } & .paper { fill: $paper; } & .floor { fill: $floor; } & .ink { fill: $ink; }
& .bad { fill: $bad; } & .busy { fill: $busy; }
& .card { fill: $paper; stroke: $line; stroke-width: 1.2; }
& .card.flushing { stroke: $busy_edge; stroke-width: 2.5; }
& .card.ended { fill: $floor; stroke-dasharray: 5 4; }
& .host { fill: $band; stroke: $line; stroke-width: 1.2; }
& .patch { fill: $paper; opacity: .8; }
& .rule { stroke: $edge; stroke-width: 1; fill: none; }
& .life { stroke: $ink; stroke-width: 2; fill: none; }
& .wire { stroke: $line; stroke-width: 1.4; fill: none; } & .head { fill: $line; }
& .carries { stroke-width: 2.2; } & .dashed { stroke-dasharray: 5 4; }
& .cut { stroke: $ink; stroke-width: 3; fill: none; stroke-linecap: round; }
& .now { stroke: $muted; stroke-width: 1.5; stroke-dasharray: 2 3; }
& .flush { fill: $busy; stroke: $busy_edge; stroke-width: 1.2; }
& .plain { fill: $paper; stroke: $muted; stroke-width: 1.3; }
& .outlined { stroke-width: 1.6; }
& .tick { fill: none; stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; } & .on-ink { stroke: $paper; }
& .cross { fill: none; stroke: $bad; stroke-width: 3; stroke-linecap: round; }
& .violation { fill: none; stroke: $bad; stroke-width: 2.5; }
& .faded { opacity: .55; } & .hold { opacity: .45; }
""")


def rules(palette: dict[str, str], scope: str) -> str:
    """Returns the CSS for the pictures that match the selector `scope`, in the colours of `palette`.

    For the message colour with the number n, the class `fn` fills with that colour, `sn` strokes with it, and `tn`
    fills with its tint.
    """
    colours = zip(palette["strong"].split(), palette["tint"].split(), strict=True)
    of_messages = "".join(
        f"& .f{number} {{ fill: {strong}; }} & .s{number} {{ stroke: {strong}; }} & .t{number} {{ fill: {tint}; }}\n"
        for number, (strong, tint) in enumerate(colours)
    )
    return (_RULES.substitute(palette) + of_messages).replace("&", scope)


def page_rules() -> str:
    """Returns the CSS for the pictures on a page, in the light and the dark palette.

    The colours are also defined as CSS variables, for the other parts of the page.
    """
    sheets = []
    for root, palette in ((":root", LIGHT), (":root.dark", DARK)):
        variables = "".join(f"--{name}: {colour}; " for name, colour in palette.items() if " " not in colour)
        sheets.append(f"{root} {{ {variables}}}{rules(palette, f':where({root}) .vsync')}")
    return "".join(sheets)
