//! Checks that each name in a template has a value when its request is sent, and finds those of the
//! environment.
//!
//! Names also come from `--env`, so this follows the other checks of a system file.

use rumormill_engine::scenario::document::ScenarioError;
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::text::truncate_chars;

use super::require;
use crate::deployment::templates::{COUNTERS, Flow, NEXT, is_name};
use crate::deployment::{Deployment, Scalar};

/// The names that `keep` cannot give.
const RESERVED_NAMES: [&str; 3] = ["ID", "KEY", "KEY2"];

/// Returns the value that the command line gives a variable.
type FindOption<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Resolves the names of one system file.
struct Resolver<'a> {
    deployment: &'a Deployment,
    find_option: FindOption<'a>,
    /// The variables of the environment that have been used.
    used: IndexMap<String, String>,
}

impl Deployment {
    /// Returns the variables of `[env]` and of the command line that templates use.
    /// Fails if a template has an unknown name.
    pub fn resolve_names(
        &self,
        find_option: FindOption<'_>,
    ) -> Result<IndexMap<String, String>, ScenarioError> {
        let mut resolver = Resolver { deployment: self, find_option, used: IndexMap::default() };

        let clients = &self.clients;
        let of_login = resolver.resolve_flow(&clients.login, "clients.login", IndexSet::default())?;
        for (name, value) in &clients.headers {
            resolver.resolve(value.names(), &format!("clients.headers.{name}"), &of_login)?;
        }

        for (key, flows) in [("clients.send", &clients.send), ("clients.final", &clients.final_requests)] {
            for (index, flow) in flows.iter().enumerate() {
                resolver.resolve_flow(flow, &format!("{key}.{index}"), of_login.clone())?;
            }
        }

        let mut of_listings = of_login;
        of_listings.extend([NEXT].into_iter().chain(COUNTERS));
        for (name, check) in &self.checks {
            let names = check.request().into_iter().flat_map(|template| template.names());
            resolver.resolve(names, &format!("checks.{name}"), &of_listings)?;
        }
        Ok(resolver.used)
    }
}

impl<'a> Resolver<'a> {
    /// Returns the names that have been kept after the flow, given those before it.
    fn resolve_flow(
        &mut self,
        flow: &'a Flow,
        path: &str,
        mut kept: IndexSet<&'a str>,
    ) -> Result<IndexSet<&'a str>, ScenarioError> {
        for (path, step) in flow.locate_steps(path) {
            self.resolve(step.names(), &path, &kept)?;
            for name in step.keep.keys() {
                let path = format!("{path}.keep.{name}");
                require(
                    is_name(name) && name.starts_with(|c: char| c.is_ascii_uppercase()),
                    &path,
                    "a name begins with a capital, and has only letters, digits and _",
                )?;

                require(
                    !RESERVED_NAMES.contains(&name.as_str()),
                    &path,
                    "this variable has a value already; choose another name, such as NOTE",
                )?;

                kept.insert(name);
            }
        }
        Ok(kept)
    }

    fn resolve<'n>(
        &mut self,
        names: impl Iterator<Item = &'n str>,
        path: &str,
        kept: &IndexSet<&str>,
    ) -> Result<(), ScenarioError> {
        for name in names {
            let shown = truncate_chars(name, super::MAX_NAME_CHARS);
            require(
                self.deployment.clients.http.is_some(),
                path,
                &format!(
                    "unknown variable ${shown}; a template for a client of your own has only $ID, $KEY and $KEY2. Write $$ for a dollar sign"
                ),
            )?;

            if kept.contains(name) {
                continue;
            }

            let environment = &self.deployment.env;
            let Some(value) = (self.find_option)(name).or(environment.get(name).map(Scalar::to_string))
            else {
                let known = RESERVED_NAMES.into_iter().chain(kept.iter().copied());
                let known: Vec<_> = known.chain(environment.keys().map(String::as_str)).collect();
                let text = format!(
                    "unknown variable ${shown}; this template has ${}. Let `login` or an earlier request of the flow keep it, or set it in [env] or with --env. Write ${{ID}} before a letter, and $$ for a dollar sign",
                    known.join(", $")
                );
                return Err(ScenarioError::at(path, text));
            };

            self.used.insert(name.to_owned(), value);
        }
        Ok(())
    }
}
