-- Lists the accounts whose balance does not fit their payments.
SELECT name, balance FROM accounts
WHERE balance <> 1000
  + (SELECT coalesce(sum(amount), 0) FROM payments WHERE payee = name)
  - (SELECT coalesce(sum(amount), 0) FROM payments WHERE payer = name);
