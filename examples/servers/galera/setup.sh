#!/bin/sh
exec mariadb --no-defaults --socket "$RUMORMILL_DATA/socket" << 'SQL'
CREATE DATABASE test;
CREATE TABLE test.elements (element int PRIMARY KEY);
CREATE USER test;
GRANT ALL ON test.* TO test;
SQL
