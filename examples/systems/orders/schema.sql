CREATE TABLE claims (key text PRIMARY KEY);
CREATE TABLE orders (key text NOT NULL, quantity int NOT NULL, price int NOT NULL);
CREATE TABLE stock AS SELECT 100000 AS units;
