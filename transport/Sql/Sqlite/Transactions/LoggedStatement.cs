namespace DEngine.Sqlite;

/// <summary>What a statement can read apart from its values and the database. An input that the statement has not used is logged as 0.</summary>
/// <param name="DateMs">The current time, in milliseconds since 1970.</param>
/// <param name="Seed">The seed of random() and randomblob().</param>
/// <param name="LastRowid">The connection's last_insert_rowid() before the statement.</param>
/// <param name="Changes">The connection's changes() before the statement.</param>
internal readonly record struct StatementInputs(long DateMs, long Seed, long LastRowid, long Changes);

/// <summary>A write of a transaction, as every replica runs it. A write that has violated a constraint is logged too, because OR FAIL leaves changes.</summary>
/// <param name="Sql">One statement, whose parameters are ?1, ?2 and so on.</param>
/// <param name="Values">Each is null, a long, a double, a string or a byte array.</param>
/// <param name="Inputs">The other inputs.</param>
/// <param name="Hash">The hash of the result that the application has seen.</param>
internal sealed record LoggedStatement(string Sql, object?[] Values, StatementInputs Inputs, int Hash);
