"""Moves money between wallets. BUG: the debit and the credit are separate transactions."""

from threading import Lock

from web import BUG, Request, Response, database, serve

db = database("""
    create table if not exists wallets (id integer primary key, balance);
    create table if not exists transfers (ref);
    insert or ignore into wallets values (1, 200), (2, 200), (3, 200), (4, 200), (5, 200);
""")
lock = Lock()


def transfer(ref: str, payer: int, payee: int, amount: int) -> Response:
    debit = "update wallets set balance = balance - ?1 where id = ?2 and balance >= ?1"
    if not db.execute(debit, (amount, payer)).rowcount:
        return Response(422, {"error": "insufficient funds"})
    if BUG:
        db.commit()
    db.execute("update wallets set balance = balance + ? where id = ?", (amount, payee))
    db.execute("insert into transfers values (?)", (ref,))
    return Response(201, {})


def handle(request: Request) -> Response:
    with lock, db:
        if request.method == "POST":
            body = request.json()
            return transfer(body["ref"], body["from"], body["to"], body["amount"])
        if request.path == "/total":
            return Response(200, db.execute("select sum(balance) from wallets").fetchone()[0])
        return Response(200, [ref for (ref,) in db.execute("select ref from transfers")])


serve(handle)
