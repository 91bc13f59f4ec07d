//! Reads GraphML, and Gephi's GEXF.
//! Both declare attributes by an id, and list nodes and edges with values for them.
//!
//! The parser neither reads other files nor expands entities that a file defines.

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use rumormill_node::base::hash::IndexMap;

use super::graph::{Attributes, Graph, take_attribute};
use super::{LineCounter, Message};

/// Maximum number of attributes of edges that have a default. Each edge gets a copy of them.
const MAX_DEFAULTS: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Node,
    Edge,
}

/// The state of reading a file.
#[derive(Default)]
struct Parser {
    graph: Graph,
    /// The number of open elements.
    depth: usize,
    has_graph: bool,
    /// The names of the attributes, by what they belong to, and by their ids.
    /// Only GEXF has separate ids for nodes and edges.
    names: IndexMap<(String, String), String>,
    /// In GEXF, what the attributes that are being declared belong to: "node" or "edge".
    class: String,
    /// The name of the attribute that is being declared, if edges have it.
    declared: Option<String>,
    edge_defaults: Attributes,
    /// The open node or edge, with its line and its attributes.
    element: Option<(Kind, usize, Attributes)>,
    /// The name of the attribute whose value is being read, and its text so far.
    value: Option<(String, String)>,
}

pub(super) fn read(text: &str) -> Result<Graph, Message> {
    let mut reader = Reader::from_str(text);
    let mut lines = LineCounter::new(text);
    let mut parser = Parser::default();
    reader.config_mut().expand_empty_elements = true;

    loop {
        let line = lines.line_at(reader.buffer_position() as usize);
        match reader.read_event().map_err(|error| not_xml(line, &error))? {
            Event::Start(tag) => parser.open(&tag, line)?,
            Event::End(tag) => parser.close(tag.local_name().into_inner())?,
            Event::Text(text) => parser.add_text(&text),
            Event::CData(text) => parser.add_text(&text),
            Event::GeneralRef(name) => {
                let entity = format!("&{};", &*name);
                parser.add_text(&unescape(&entity).map_err(|error| not_xml(line, &error))?);
            }
            Event::Eof if parser.depth > 0 => {
                return Err(Message::new(line, "the file ends before its last closing tag"));
            }
            Event::Eof => return parser.graph.finish(),
            Event::Empty(_) | Event::Comment(_) | Event::Decl(_) | Event::PI(_) | Event::DocType(_) => {}
        }
    }
}

fn not_xml(line: usize, error: &dyn std::error::Error) -> Message {
    Message::new(line, "this is not well-formed XML: §").quoting(&error.to_string())
}

fn read_attributes(tag: &BytesStart<'_>, line: usize) -> Result<Attributes, Message> {
    let mut attributes = Attributes::new();
    for attribute in tag.attributes() {
        let attribute = attribute.map_err(|error| not_xml(line, &error))?;
        let value =
            attribute.normalized_value(XmlVersion::default()).map_err(|error| not_xml(line, &error))?;
        attributes.push((attribute.key.into_inner().to_owned(), value.trim().to_owned()));
    }
    Ok(attributes)
}

impl Parser {
    fn open(&mut self, tag: &BytesStart<'_>, line: usize) -> Result<(), Message> {
        let mut attributes = read_attributes(tag, line)?;
        let mut take = |names: &[&str]| take_attribute(&mut attributes, names).unwrap_or_default();
        self.depth += 1;
        match tag.local_name().into_inner() {
            "graphml" | "gexf" => {}
            _ if self.depth == 1 => {
                return Err(Message::new(line, "this is XML, but neither GraphML nor GEXF"));
            }
            // yEd has the label of a node among its graphics.
            "NodeLabel" if self.value.is_some() => self.value = Some(("label".to_owned(), String::new())),
            _ if self.value.is_some() => {}
            "graph" | "node" | "edge" if self.element.is_some() => {
                return Err(Message::new(
                    line,
                    "this node or link contains others; export the graph without groups",
                ));
            }
            "graph" if std::mem::replace(&mut self.has_graph, true) => {
                return Err(Message::new(
                    line,
                    "a second graph begins here; save each graph in its own file",
                ));
            }
            "graph" => self.graph.is_directed = take(&["edgedefault", "defaultedgetype"]) == "directed",
            "hyperedge" => return Err(Message::new(line, "a hyperedge is no link between two nodes")),
            "attributes" => self.class = take(&["class"]),
            "key" | "attribute" => {
                let id = take(&["id"]);
                let name = Some(take(&["attr.name", "title", "yfiles.type"])).filter(|name| !name.is_empty());
                let name = name.unwrap_or_else(|| id.clone());

                // In GraphML, a key without `for` is for all elements.
                let owner = if self.class.is_empty() { take(&["for"]) } else { self.class.clone() };
                let is_of_edges = ["edge", "all", ""].contains(&owner.as_str());
                self.declared = is_of_edges.then(|| name.clone());
                self.names.insert((self.class.clone(), id), name);
            }
            "default" => self.value = self.declared.take().map(|name| (name, String::new())),
            "data" => self.value = Some((self.name_of("", take(&["key"])), String::new())),
            "attvalue" => {
                let is_of_edge = matches!(self.element, Some((Kind::Edge, ..)));
                let name = self.name_of(if is_of_edge { "edge" } else { "node" }, take(&["for", "id"]));
                if let Some((_, _, attributes)) = &mut self.element {
                    attributes.push((name, take(&["value"])));
                }
            }
            "node" => self.element = Some((Kind::Node, line, attributes)),
            "edge" => self.element = Some((Kind::Edge, line, attributes)),
            _ => {}
        }
        Ok(())
    }

    fn name_of(&self, class: &str, id: String) -> String {
        let key = (class.to_owned(), id);
        self.names.get(&key).cloned().unwrap_or(key.1)
    }

    fn add_text(&mut self, text: &str) {
        if let Some((_, value)) = &mut self.value {
            value.push_str(text);
        }
    }

    fn close(&mut self, tag: &str) -> Result<(), Message> {
        self.depth -= 1;
        match tag {
            "data" | "default" | "NodeLabel" => {
                let Some((name, text)) = self.value.take() else { return Ok(()) };
                let attribute = (name, text.trim().to_owned());
                match &mut self.element {
                    Some((_, _, attributes)) => attributes.push(attribute),
                    None if tag == "default" && self.edge_defaults.len() == MAX_DEFAULTS => {
                        let text = format!(
                            "more than {MAX_DEFAULTS} attributes of links have a default; remove some"
                        );
                        return Err(Message::new(None, text));
                    }
                    None if tag == "default" => self.edge_defaults.push(attribute),
                    None => {}
                }
            }
            "node" | "edge" if self.value.is_none() => match self.element.take() {
                Some((Kind::Node, line, attributes)) => self.graph.add_listed_node(attributes, Some(line))?,
                Some((Kind::Edge, line, mut attributes)) => {
                    // Of two values, the first counts.
                    attributes.extend(self.edge_defaults.iter().cloned());
                    self.graph.add_listed_edge(attributes, Some(line))?;
                }
                None => {}
            },
            _ => {}
        }
        Ok(())
    }
}
