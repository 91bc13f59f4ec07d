//! Checks the names, limits and references of a system file. It knows neither the workloads nor the machine.

use rumormill_engine::scenario::document::ScenarioError;
use rumormill_engine::scenario::names::is_usable_name;
use rumormill_node::id::NodeId;
use rumormill_node::time::Span;

use super::values::MAX_NODES;
use super::{CLIENTS, Clients, Deployment, REQUESTS, Role, UPGRADE};

mod http;
mod names;

/// Maximum number of roles.
const MAX_ROLES: usize = 20;
/// Maximum length of the name of a role, in characters. It heads a lane of a diagram.
const MAX_ROLE_CHARS: usize = 20;
/// Maximum length of any other name, in characters.
const MAX_NAME_CHARS: usize = 64;
/// Maximum number of entries in any other table or list.
const MAX_ENTRIES: usize = 100;
/// Maximum number of clients. Each is a process.
const MAX_CLIENTS: u32 = 1_000;
/// Maximum of `patience`: a day.
const MAX_PATIENCE: Span = Span::from_secs(86_400);

type Validation = Result<(), ScenarioError>;

fn require(is_valid: bool, path: &str, text: &str) -> Validation {
    if is_valid { Ok(()) } else { Err(ScenarioError::at(path, text)) }
}

impl Deployment {
    pub(super) fn validate(&self) -> Validation {
        require(self.format.is_none_or(|format| format == 1), "format", "this program reads format 1")?;
        let is_name = |name: &String| {
            (1..=MAX_NAME_CHARS).contains(&name.chars().count())
                && !name.contains(|c: char| c.is_control() || c == '/')
        };
        require(self.name.iter().all(is_name), "name", "write 1 to 64 printable characters, without /")?;

        for (path, span) in [
            ("time_limit", self.time_limit),
            ("patience", self.patience),
            ("clients.timeout", self.clients.timeout),
            ("faults.interval", self.faults.interval),
        ] {
            require(span != Some(Span::ZERO), path, "write a longer duration than 0s")?;
        }

        require(matches!(self.processors, None | Some(1..=64)), "processors", "write a number from 1 to 64")?;
        require(self.patience() <= MAX_PATIENCE, "patience", &format!("write at most {}", MAX_PATIENCE))?;
        require(
            self.grace.is_none() || self.workload() != REQUESTS || self.has_check_of_writes(),
            "grace",
            "only `once_in` and built-in workloads can forgive a lost write; add such a check, or remove the key",
        )?;

        self.validate_sizes()?;
        self.validate_roles()?;
        self.validate_aliases()?;
        self.validate_clients()?;
        self.validate_http()?;
        self.validate_variables()?;
        for (path, command) in self.list_commands() {
            require(!command.trim().is_empty(), &path, "the command is empty; write one, or remove the key")?;
        }

        let tables = [
            ("checks", self.checks.keys().collect::<Vec<_>>()),
            ("actions", self.actions.keys().collect()),
            ("logs.sometimes", self.logs.sometimes.keys().collect()),
        ];

        for (table, names) in tables {
            for name in names {
                require(
                    is_name(name),
                    &format!("{table}.{name}"),
                    "a name has 1 to 64 printable characters, without /",
                )?;
            }
        }

        for (name, check) in &self.checks {
            let path = format!("checks.{name}");
            check.on.iter().try_for_each(|role| self.require_role(role, &format!("{path}.on")))?;
            let compared = match &check.on {
                Some(name) => Some(self.find_role(Some(name))),
                None => check.request().map(|_| self.served_role()),
            };
            let has_replicas = compared.is_some_and(|role| self.role(role).count().max > 1);
            require(
                !check.equal || has_replicas,
                &format!("{path}.equal"),
                "there is nothing to compare; name a role with several nodes in `on`",
            )?;
        }

        for (name, action) in &self.actions {
            let path = format!("actions.{name}");
            require(name != UPGRADE, &path, "this name stands for the `upgrade` of a role; choose another")?;
            self.require_role_or_only(action.on.as_deref(), &format!("{path}.on"))?;
        }

        for (index, path) in self.real_paths.iter().enumerate() {
            require(
                !path.is_empty(),
                &format!("real_paths.{index}"),
                "the path is empty; for the file's own folder, write \".\"",
            )?;
        }

        for (index, entry) in self.known.iter().enumerate() {
            entry.validate().map_err(|error| error.under_key(&format!("known.{index}")))?;
            if let Some(role) = &entry.role {
                self.require_role(role, &format!("known.{index}.role"))?;
            }
        }
        self.validate_faults()
    }

    fn validate_sizes(&self) -> Validation {
        require(self.roles.len() <= MAX_ROLES, "roles", &format!("a system has at most {MAX_ROLES} roles"))?;
        require(
            self.members().id_count() <= MAX_NODES,
            "roles",
            &format!("a system has at most {MAX_NODES} nodes; write smaller counts"),
        )?;

        let tables = [
            ("real_paths", self.real_paths.len()),
            ("env", self.env.len()),
            ("clients.send", self.clients.send.len()),
            ("clients.final", self.clients.final_requests.len()),
            ("clients.headers", self.clients.headers.len()),
            ("checks", self.checks.len()),
            ("actions", self.actions.len()),
            ("vary", self.vary.len()),
            ("known", self.known.len()),
            ("logs.never", self.logs.never.len()),
            ("logs.sometimes", self.logs.sometimes.len()),
            ("faults.links", self.faults.links.as_ref().map_or(0, Vec::len)),
        ];

        let text = format!("at most {MAX_ENTRIES} entries are allowed; remove some");
        tables.into_iter().try_for_each(|(path, count)| require(count <= MAX_ENTRIES, path, &text))
    }

    fn require_role(&self, name: &str, path: &str) -> Validation {
        let names: Vec<&str> = self.roles.keys().map(String::as_str).collect();
        if names.contains(&name) {
            Ok(())
        } else {
            Err(ScenarioError::unknown_name("role", name, &names).under_key(path))
        }
    }

    fn require_role_or_only(&self, name: Option<&str>, path: &str) -> Validation {
        match name {
            Some(name) => self.require_role(name, path),
            None => require(
                self.roles.len() == 1,
                path,
                "this key is missing; there are several roles, so name one",
            ),
        }
    }

    fn validate_roles(&self) -> Validation {
        let is_letter = |c: char| c.is_ascii_lowercase();
        for (name, role) in &self.roles {
            let path = format!("roles.{name}");
            let is_host_name = name.len() <= MAX_ROLE_CHARS
                && name.starts_with(is_letter)
                && name.chars().all(|c| is_letter(c) || c.is_ascii_digit() || "-_".contains(c));

            require(
                is_host_name,
                &path,
                "a role's name is a host name: a small letter, and then at most 19 small letters, digits, - and _",
            )?;

            let is_free = is_usable_name(name) && ![CLIENTS, "localhost"].contains(&name.as_str());
            require(is_free, &path, "this word has another meaning; choose another name")?;
            require(
                !(role.restart && role.may_exit),
                &format!("{path}.may_exit"),
                "a server that is restarted may always exit; remove one of the two keys",
            )?;

            let Role { ready, upgrade, restart, may_exit, .. } = role;
            let needs_server = ready.is_some()
                || upgrade.is_some()
                || *restart
                || *may_exit
                || name != self.role_name(self.served_role());

            require(
                role.run.is_some() || !needs_server,
                &path,
                "the key `run` is missing; write the command that starts the server",
            )?;

            role.after.iter().try_for_each(|other| self.require_role(other, &format!("{path}.after")))?;
        }

        let names = self.node_names();
        for (node, name) in (0..).map(NodeId).zip(&names) {
            let role = self.role_name(self.role_of(node));
            let is_unique = !names[..node.index()].contains(name)
                && (name == role || !self.roles.contains_key(name))
                && name.parse::<NodeId>().ok().is_none_or(|id| id == node);

            require(
                is_unique,
                &format!("roles.{role}"),
                &format!("its node {name} would have the name of another node or role; rename the role"),
            )?;
        }

        // Starts the roles in turn. Those that are left wait for each other.
        let mut waiting: Vec<&String> = self.roles.keys().collect();
        while let Some(index) = waiting
            .iter()
            .position(|name| !self.roles[*name].after.iter().any(|other| waiting.contains(&other)))
        {
            waiting.remove(index);
        }

        let Some(name) = waiting.first() else { return Ok(()) };
        require(
            false,
            &format!("roles.{name}.after"),
            "roles wait for each other in a circle, so this one would never start; remove a name",
        )
    }

    fn validate_aliases(&self) -> Validation {
        let is_label = |label: &str| {
            (1..=63).contains(&label.len())
                && label.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c))
        };

        let mut taken = self.node_names();
        taken.extend(self.roles.keys().cloned());
        for (name, role) in &self.roles {
            let path = format!("roles.{name}.aliases");
            require(role.aliases.len() <= MAX_ENTRIES, &path, &format!("write at most {MAX_ENTRIES} names"))?;
            for (index, alias) in role.aliases.iter().enumerate() {
                let path = format!("{path}.{index}");
                let domain = alias.rsplit('.').next().unwrap_or_default();
                require(
                    alias.len() <= 253
                        && alias.split('.').all(is_label)
                        && domain.starts_with(char::is_alphabetic),
                    &path,
                    "write a host name in small letters, such as \"api.payments.test\", and no address, scheme or port",
                )?;

                require(
                    !taken.contains(alias) && domain != "localhost" && alias.parse::<NodeId>().is_err(),
                    &path,
                    "this name already leads to a node; choose another",
                )?;

                taken.push(alias.clone());
            }
        }
        Ok(())
    }

    fn validate_clients(&self) -> Validation {
        let Clients { run, talk_to, requests, workload, count, rate, .. } = &self.clients;
        let has_requests = self.clients.has_load() || workload.is_some();
        require(
            !self.clients.must_recover
                || (run.is_some() && !self.has_clients_on_nodes() && self.workload() != "command"),
            "clients.must_recover",
            "this needs clients of your own that send one request after the other to a server; remove the key",
        )?;

        if !self.clients.exist() {
            require(
                !has_requests && self.clients.final_requests.is_empty(),
                "clients",
                "the key `run` is missing; write the command of a client, or `http = PORT` for the built-in one",
            )?;

            require(
                self.roles.values().any(|role| role.run.is_some()),
                "",
                "nothing runs; add a table such as [roles.db], with the key `run`",
            )?;

            return talk_to.iter().try_for_each(|role| self.require_role(role, "clients.talk_to"));
        }

        require(
            has_requests,
            "clients",
            "clients need requests; add `send` with templates of HTTP requests, `requests` with a command that prints them, or a `workload` such as \"lin-kv\"",
        )?;

        require(
            requests.is_none() || workload.is_none(),
            "clients.workload",
            "write either `requests` or `workload`",
        )?;

        require(
            count.is_none_or(|count| (1..=MAX_CLIENTS).contains(&count)),
            "clients.count",
            &format!("write a number from 1 to {MAX_CLIENTS}"),
        )?;

        require(
            rate.is_none_or(|rate| rate > 0.0 && rate <= 1e6),
            "clients.rate",
            "write requests per second, above 0 and up to 1000000",
        )?;

        self.require_role_or_only(talk_to.as_deref(), "clients.talk_to")
    }

    fn validate_variables(&self) -> Validation {
        let names =
            self.env.keys().map(|name| ("env", name)).chain(self.vary.keys().map(|name| ("vary", name)));
        for (table, name) in names {
            let path = format!("{table}.{name}");
            let is_word = name.starts_with(|c: char| !c.is_ascii_digit())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            require(
                is_word && name.len() <= MAX_NAME_CHARS,
                &path,
                "a variable's name has at most 64 letters, digits and _, and does not begin with a digit",
            )?;

            require(
                !name.starts_with("RUMORMILL_"),
                &path,
                "the simulator sets the variables that begin with RUMORMILL_; choose another name",
            )?;
        }

        for (name, values) in &self.vary {
            let path = format!("vary.{name}");
            require(
                (1..=MAX_ENTRIES).contains(&values.len()),
                &path,
                &format!("write 1 to {MAX_ENTRIES} values"),
            )?;

            require(
                !self.env.contains_key(name),
                &path,
                "[env] has this variable, too; remove one of the two",
            )?;
        }
        Ok(())
    }

    fn validate_faults(&self) -> Validation {
        let require_target = |name: &str, path: &str| {
            self.require_role(name, path)?;
            require(
                !self.roles[name].spared,
                path,
                &format!("the role {name} is spared; remove it here, or its key `spared`"),
            )
        };

        self.faults.roles.iter().flatten().try_for_each(|name| require_target(name, "faults.roles"))?;
        for (index, link) in self.faults.links.iter().flatten().enumerate() {
            let path = format!("faults.links.{index}");
            let roles: Vec<&String> = link.iter().filter(|name| *name != CLIENTS).collect();
            roles.iter().try_for_each(|name| require_target(name, &path))?;
            match roles[..] {
                [a, b] => require(
                    a != b || self.roles[a].count().max > 1,
                    &path,
                    "this role has one node, so it has no link to itself",
                )?,
                [_] => require(
                    self.has_client_links(),
                    &path,
                    "no client has a host of its own, so there is no such link",
                )?,
                _ => require(false, &path, "clients have no link to each other; name a role")?,
            }
        }

        let kinds = &self.faults.kinds;
        require(
            (1..kinds.len()).all(|index| !kinds[..index].contains(&kinds[index])),
            "faults.kinds",
            "a kind is named twice",
        )
    }
}
