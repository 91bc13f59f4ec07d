//! A mock of PostgreSQL, with the message flow of its protocol but without data. `SELECT x` returns the text
//! `x`, and `SELECT in_transaction` tells whether a transaction is open. The only table is `jobs`.

use std::collections::HashMap;
use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

pub async fn listen(address: &str) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    loop {
        tokio::spawn(serve(listener.accept().await?.0));
    }
}

async fn serve(stream: TcpStream) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut session = Session::default();
    read_body(&mut stream).await?;
    session.send(b'R', &[0; 4]);
    session.send_ready();

    loop {
        stream.write_all(&session.output).await?;
        session.output.clear();

        let kind = stream.read_u8().await?;
        let body = read_body(&mut stream).await?;
        if kind == b'X' {
            return Ok(());
        }
        session.handle(kind, &String::from_utf8_lossy(&body));
    }
}

async fn read_body(stream: &mut BufReader<TcpStream>) -> io::Result<Vec<u8>> {
    let mut body = vec![0; stream.read_u32().await? as usize - 4];
    stream.read_exact(&mut body).await?;
    Ok(body)
}

#[derive(Default)]
enum Mode {
    #[default]
    Commands,
    Copying {
        rows: usize,
    },
    /// After an error, the server discards all messages up to the next `Sync`.
    Discarding,
}

#[derive(Default)]
struct Session {
    mode: Mode,
    statements: HashMap<String, String>,
    portal: String,
    is_in_transaction: bool,
    output: Vec<u8>,
}

impl Session {
    fn handle(&mut self, kind: u8, body: &str) {
        match (&mut self.mode, kind) {
            (Mode::Commands, _) => self.handle_command(kind, body),
            (Mode::Copying { rows }, b'd') => *rows += body.matches('\n').count(),
            (Mode::Copying { rows }, b'c') => {
                let tag = format!("COPY {rows}\0");
                self.send(b'C', tag.as_bytes());
                self.mode = Mode::Commands;
            }
            (Mode::Copying { .. }, b'S' | b'H') => {}
            (Mode::Copying { .. }, b'f') => self.fail("57014", "COPY from stdin failed"),
            (Mode::Copying { .. }, _) => panic!("the client has sent `{}` within a copy", kind as char),
            (Mode::Discarding, b'S') => {
                self.mode = Mode::Commands;
                self.send_ready();
            }
            (Mode::Discarding, _) => {}
        }
    }

    fn handle_command(&mut self, kind: u8, body: &str) {
        let fields: Vec<_> = body.split('\0').collect();
        match kind {
            b'Q' => {
                self.execute(fields[0]);
                self.send_ready();
            }
            b'P' => {
                self.statements.insert(fields[0].into(), fields[1].into());
                self.send(b'1', &[]);
            }
            b'D' => self.describe(&fields[0][1..]),
            b'B' => {
                self.portal = self.statements[fields[1]].clone();
                self.send(b'2', &[]);
            }
            b'E' => self.execute(&self.portal.clone()),
            b'C' => self.send(b'3', &[]),
            b'S' => self.send_ready(),
            // The server ignores the rest of a copy that has failed.
            b'd' | b'c' | b'f' => {}
            _ => panic!("the mock does not know the message `{}`", kind as char),
        }
    }

    fn describe(&mut self, statement: &str) {
        const ONE_COLUMN_OF_TEXT: &[u8] = b"\0\x01x\0\0\0\0\0\0\0\0\0\0\x19\xff\xff\xff\xff\xff\xff\0\0";

        self.send(b't', &[0, 0]);
        if self.statements[statement].starts_with("SELECT") {
            self.send(b'T', ONE_COLUMN_OF_TEXT);
        } else {
            self.send(b'n', &[]);
        }
    }

    fn execute(&mut self, query: &str) {
        match query.split(' ').collect::<Vec<_>>()[..] {
            ["COPY", "jobs", ..] => {
                self.mode = Mode::Copying { rows: 0 };
                return self.send(b'G', &[0, 0, 0]);
            }
            ["COPY", ..] => return self.fail("42P01", "relation does not exist"),
            ["SELECT", "in_transaction"] => self.send_row(&self.is_in_transaction.to_string()),
            ["SELECT", text] => self.send_row(text),
            ["BEGIN"] | ["START", "TRANSACTION"] => self.is_in_transaction = true,
            ["COMMIT" | "ROLLBACK"] => self.is_in_transaction = false,
            ["SAVEPOINT" | "RELEASE" | "ROLLBACK", ..] => {}
            _ => panic!("the mock does not know the query `{query}`"),
        }
        self.send(b'C', b"OK\0");
    }

    fn fail(&mut self, code: &str, message: &str) {
        self.send(b'E', format!("SERROR\0C{code}\0M{message}\0\0").as_bytes());
        self.mode = Mode::Discarding;
    }

    fn send_row(&mut self, text: &str) {
        self.send(b'D', &[&[0, 1][..], &(text.len() as u32).to_be_bytes(), text.as_bytes()].concat());
    }

    fn send_ready(&mut self) {
        self.send(b'Z', if self.is_in_transaction { b"T" } else { b"I" });
    }

    fn send(&mut self, kind: u8, body: &[u8]) {
        self.output.push(kind);
        self.output.extend((body.len() as u32 + 4).to_be_bytes());
        self.output.extend(body);
    }
}
