CREATE TABLE accounts (name text PRIMARY KEY, balance int NOT NULL);
CREATE TABLE payments (id text NOT NULL, payer text NOT NULL, payee text NOT NULL, amount int NOT NULL);
INSERT INTO accounts VALUES ('ann', 1000), ('bob', 1000), ('eve', 1000);
