"""Lets MkDocs build pages that are written for the repository host, and checks their links.

The build is strict, so each warning fails it. Links to other servers are not checked.
"""
import json
import logging
import os
import posixpath
import re
from pathlib import Path
from urllib.parse import urlsplit

from markdown import Extension
from markdown.treeprocessors import Treeprocessor
from mkdocs.utils import get_relative_url

log = logging.getLogger("mkdocs.hooks")
REPOSITORY = Path(__file__).resolve().parents[2]
INDEX = "docs/README.md"
# The many short sections of these references would come before the guides in most searches.
UNSEARCHED = ("docs/contributing/event-bus/#", "docs/contributing/schema/#")


class RepositoryLinks(Extension, Treeprocessor):
    """Sends links to files that are not part of the site, such as deploy/, to the repository host.

    It records the other links, because their anchors are only known after the last page.
    """

    def __init__(self, files):
        super().__init__()
        self.files = files
        self.page = ""
        self.anchor_links = []

    def extendMarkdown(self, md):
        # After the inline patterns have found the links, and before MkDocs resolves them.
        md.treeprocessors.register(self, "repository_links", 2)

    def run(self, root):
        for link in root.iter("a"):
            url = urlsplit(link.get("href"))
            if url.scheme:
                continue
            target = resolve(self.page, url.path) if url.path else self.page
            if target in self.files:
                if url.fragment:
                    self.anchor_links.append((self.page, target, url.fragment))
            elif not target.startswith(("..", "/")) and (REPOSITORY / target).exists():
                link.set("href", url._replace(path=f"{os.environ['SOURCE_URL']}/{target}").geturl())
            else:
                log.warning("%s links to %s, which does not exist", self.page, target)
        # In a table, GitHub shows `a\|b` without the backslash.
        for code in root.iterfind(".//td//code"):
            code.text = type(code.text)(code.text.replace("\\|", "|"))


def resolve(page, path):
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), path))


def read_navigation():
    """Makes a section of each heading of the index, with the pages that are linked below it."""
    about = ["README.md", INDEX]
    navigation = [{"Home": about}]
    section = pages = about
    listed = set(about)
    text = (REPOSITORY / INDEX).read_text(encoding="utf-8")
    for level, title, path in re.findall(r"^(###?) (.*)|\]\(([^):#]+)\)", text, re.MULTILINE):
        if level == "##":
            section = pages = []
            navigation.append({title: section})
        elif level:
            pages = []
            section.append({title: pages})
        elif (target := resolve(INDEX, path)) not in listed:
            listed.add(target)
            children = [f"{target}/{file.name}" for file in sorted((REPOSITORY / target).glob("*.md"))]
            title = re.search(rf"\[([^]]*)\]\({re.escape(path)}\)", text)[1].capitalize()
            pages.append({title: children} if children else target)
    return navigation


def on_config(config):
    config["nav"] = read_navigation()


def on_files(files, config):
    global links
    links = RepositoryLinks({file.src_uri: file for file in files})
    config["markdown_extensions"].append(links)


def on_nav(navigation, config, files):
    listed = {page.file.src_uri for page in navigation.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed:
            log.warning("%s is missing from the navigation. Link to it in %s", file.src_uri, INDEX)


def on_page_markdown(markdown, page, config, files):
    links.page = page.file.src_uri


def on_page_content(html, page, config, files):
    if '<div class="mermaid">' in html:
        return f'{html}<script src="{get_relative_url("mermaid.min.js", page.url)}"></script>'
    return html


def on_post_build(config):
    check_anchors()
    file = Path(config["site_dir"], "search/search_index.json")
    index = json.loads(file.read_bytes())
    index["docs"] = [entry for entry in index["docs"] if not entry["location"].startswith(UNSEARCHED)]
    file.write_text(json.dumps(index))


def check_anchors():
    for page, target, anchor in links.anchor_links:
        linked = links.files[target].page
        if not linked or f' id="{anchor}"' not in linked.content:
            log.warning("%s links to %s#%s, but there is no such heading", page, target, anchor)
